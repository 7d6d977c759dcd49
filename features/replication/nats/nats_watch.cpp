#include "features/replication/nats/nats_watch.hpp"

#include <fmt/format.h>

#include <condition_variable>
#include <mutex>
#include <utility>

#include "common/base/thread_name.hpp"
#include "common/os/log.hpp"
#include "features/replication/nats/nats.hpp"

namespace anel {

void watch_servers(const std::stop_token& stop, const std::shared_ptr<NatsConnection>& connection,
                   const EngineAddress& address) {
    name_this_thread("anel-nats-watch");
    constexpr std::chrono::seconds pause{4};
    constexpr int polls_per_settings_check = 3;  // the monitoring pages cost much more than a question about the stream
    const Error missing{ErrorCode::log_missing,
                        fmt::format("the servers report that there is no stream {}", stream_of(address)),
                        fmt::format("if the problem persists, {}", keep_folder_hint)};
    auto& warnings = connection->warnings();
    NatsPages pages{address.ca, *connection};
    bool all_reported = true;  // whether all servers reported their settings in the last poll
    int polls = 0;
    std::mutex mutex;
    std::unique_lock lock{mutex};
    std::condition_variable_any never;
    do {
        const auto stream = ask_for_stream(*connection, address);
        static_cast<void>(warnings.all());  // logs resolved warnings as a side effect
        if (!stream) continue;              // leave the warnings unchanged
        warnings.set("stream", *stream ? std::nullopt : std::optional{missing});
        warnings.set("limits", *stream ? assess_stream(address, **stream) : std::nullopt);
        if (!*stream) continue;
        if (address.unchecked) {
            warnings.set("settings", replica_shortage(address, **stream));
            continue;
        }
        if (polls++ % polls_per_settings_check != 0) continue;
        const auto verdict = assess_servers(pages, address, *stream);
        if (!verdict.none_reported || verdict.unsafe) warnings.set("settings", verdict.unsafe);
        if (std::exchange(all_reported, verdict.unknown.empty()) && !all_reported) {
            log_warning("ledger (ANEL_LEDGER): {}", verdict.unknown);
        }
    } while (!never.wait_for(lock, stop, pause, [&] { return stop.stop_requested(); }));
}

}  // namespace anel
