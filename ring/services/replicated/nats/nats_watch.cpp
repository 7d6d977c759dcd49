#include "ring/services/replicated/nats/nats_watch.hpp"

#include <fmt/format.h>

#include <condition_variable>
#include <mutex>
#include <utility>

#include "common/os/log.hpp"
#include "common/thread_name.hpp"
#include "ring/services/replicated/nats/nats.hpp"

namespace anel {

NatsWatch::NatsWatch(std::shared_ptr<NatsConnection> connection, EngineAddress address)
    : connection_{std::move(connection)},
      address_{std::move(address)},
      pages_{address_.ca, *connection_},
      thread_{[this](const std::stop_token& stop) { run(stop); }} {}

void NatsWatch::run(const std::stop_token& stop) {
    name_this_thread("anel-nats-watch");
    constexpr std::chrono::seconds pause{4};
    std::mutex mutex;
    std::unique_lock lock{mutex};
    std::condition_variable_any never;
    do {
        refresh();
        static_cast<void>(connection_->warnings().all());  // logs resolved warnings as a side effect
    } while (!never.wait_for(lock, stop, pause, [&] { return stop.stop_requested(); }));
}

void NatsWatch::refresh() {
    auto& warnings = connection_->warnings();
    const auto stream = ask_for_stream(*connection_, address_);
    if (!stream) return;  // leave the warnings unchanged
    const Error missing{ErrorCode::log_missing,
                        fmt::format("the servers report that there is no stream {}", stream_of(address_)),
                        fmt::format("if the problem persists, {}", keep_this_folder)};
    warnings.set("stream", *stream ? std::nullopt : std::optional{missing});
    warnings.set("limits", *stream ? judge_stream(address_, **stream) : std::nullopt);
    if (!*stream || address_.unchecked) return;
    const auto verdict = judge_servers(pages_, address_, *stream);
    if (!verdict.none_says) warnings.set("settings", verdict.unsafe);
    if (std::exchange(all_said_, verdict.unknown.empty()) && !all_said_) {
        log_warning("ledger (ANEL_LEDGER): {}", verdict.unknown);
    }
}

}  // namespace anel
