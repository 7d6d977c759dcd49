#include "store/replication/nats/nats_watch.hpp"

#include <format>
#include <utility>

#include "common/os/periodic_thread.hpp"
#include "store/replication/nats/nats.hpp"

namespace anel {
namespace {

void poll_servers(NatsConnection& connection, const EngineAddress& address, KnownServers& servers, AppendGate& gate) {
    auto waiting = gate.take_waiting();
    const auto stream = ask_for_stream(connection, address);
    auto& warnings = connection.warnings();
    static_cast<void>(warnings.all());  // logs resolved warnings as a side effect
    if (!stream) return;                // leave the warnings unchanged
    const Error missing{ErrorCode::log_missing,
                        std::format("the servers report that there is no stream {}", stream_of(address)),
                        std::format("if the problem persists, {}", keep_folder_hint)};
    warnings.set("stream", *stream ? std::nullopt : std::optional{missing});
    warnings.set("limits", *stream ? assess_stream(address, **stream) : std::nullopt);
    if (!*stream) return;
    warnings.set("replicas", replica_shortage(address, **stream));
    if (address.unchecked) return;
    auto doubt = assess_servers(servers, address, *stream).doubt();
    waiting.merge(servers.ids());
    gate.set(!doubt, std::move(waiting));
    if (doubt) doubt->cause.insert(0, "this node acks nothing, because ");
    warnings.set("settings", doubt);
}

}  // namespace

std::jthread watch_servers(std::shared_ptr<NatsConnection> connection, EngineAddress address,
                           std::map<std::string, ServerFacts> known, std::shared_ptr<AppendGate> gate) {
    const auto servers = std::make_shared<KnownServers>(address.ca, *connection, std::move(known));
    return periodic_thread("anel-nats-watch", {}, std::chrono::seconds{1},
                           [=](const std::stop_token&) { poll_servers(*connection, address, *servers, *gate); });
}

}  // namespace anel
