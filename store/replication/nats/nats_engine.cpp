// Connects to NATS, and finds or creates a ledger's stream.

#include <format>
#include <functional>
#include <thread>
#include <utility>

#include "common/base/try.hpp"
#include "common/os/log.hpp"
#include "store/replication/nats/nats.hpp"
#include "store/replication/nats/nats_check.hpp"
#include "store/replication/nats/nats_log.hpp"
#include "store/replication/nats/nats_register.hpp"
#include "store/replication/nats/nats_value.hpp"
#include "store/replication/nats/nats_watch.hpp"

namespace anel {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

/// Servers that start together need a few seconds to elect a leader.
constexpr auto engine_timeout = 60s;
constexpr auto ask_every = 200ms;
/// If startup is delayed for longer than this, the reason is logged.
constexpr auto quiet_for = 3s;
/// The number of consecutive "not found" responses needed to conclude that a stream is missing. A server that has just
/// started may not know about it yet.
constexpr int denials_to_confirm = 25;

/// Retries `attempt` until it succeeds, times out, or fails with an error other than `unreachable`. Requests that the
/// servers reject are retried too, because the cause may be temporary. If the node exited with a configuration error
/// instead, it would not be restarted.
template <class Attempt>
auto with_retries(Warnings& warnings, Attempt attempt) {
    for (const auto began = Clock::now();; std::this_thread::sleep_for(ask_every)) {
        auto result = attempt();
        if (result || result.error().code != ErrorCode::unreachable) return result;
        if (Clock::now() > began + quiet_for) warnings.report(result.error());
        if (Clock::now() < began + engine_timeout) continue;
        result.error().cause.insert(0, "ledger (ANEL_LEDGER): gave up after a minute: ");
        return result;
    }
}

/// Fails if other nodes are running although the stream does not exist. Nodes register only after they have found the
/// stream, so the servers must have lost it.
Result<void> check_no_live_node(NatsRegister& nodes, const EngineAddress& address) {
    if (!nodes.finds_live_node()) return {};
    return failure(ErrorCode::unreachable,
                   std::format("the servers have no ledger {}, but nodes that used it are still running, so this node "
                               "will not create a new one",
                               address.name),
                   "see reference/machines.md, \"If the servers lose the log\"");
}

/// Asks the servers to create the stream. Always returns an error so that the caller polls again, because another
/// node may have created the stream first with a different ledger.
std::unexpected<Error> make_stream(NatsConnection& connection, const EngineAddress& address,
                                   const StreamDescription& about) {
    const nlohmann::json config{{"name", stream_of(address)},
                                {"description", to_text(about)},
                                {"subjects", nlohmann::json::array({log_subject_of(address, about.start.id)})},
                                {"storage", "file"},
                                {"max_bytes", nats_log_bytes},
                                {"discard", "old"},
                                {"deny_delete", true},
                                {"deny_purge", true}};
    const auto answer = connection.create_stream(config, 2s);
    if (answer && answer->error_code == JetStreamAnswer::not_clustered)
        return wrong_ledger("the servers do not form a cluster", "add a cluster block to their configuration");
    if (answer && answer->is_refusal()) return std::unexpected{refusal_in(*answer)};
    const auto permitted = connection.try_subjects({"$JS.API.STREAM.CREATE." + stream_of(address)}, {});
    if (!permitted) return std::unexpected{permitted.error()};
    return failure(ErrorCode::unreachable, "the servers have not created the ledger's stream yet");
}

/// Polls until the stream exists and passes the safety checks.
/// @param new_log  the description for a new stream, or nullopt if the stream must already exist
/// @param may_make  called before the stream is created; return an error to prevent that
Result<StreamDescription> find_stream(NatsConnection& connection, const EngineAddress& address, KnownServers& servers,
                                      AppendGate& gate, const std::optional<StreamDescription>& new_log,
                                      const std::function<Result<void>()>& may_make) {
    int denials = 0;
    return with_retries(connection.warnings(), [&]() -> Result<StreamDescription> {
        const auto earlier_denials = std::exchange(denials, 0);
        ANEL_TRY(check_connection(connection, address));
        const auto stream = ANEL_TRY(ask_for_stream(connection, address));
        if (!stream && !new_log) {
            denials = earlier_denials + 1;
            return failure(denials < denials_to_confirm ? ErrorCode::unreachable : ErrorCode::log_missing,
                           std::format("the servers have no ledger {}", address.name));
        }
        if (!address.unchecked) {
            const auto verdict = assess_servers(servers, address, stream);
            if (const auto& refusal = verdict.refusal()) return wrong_ledger(refusal->cause, refusal->hint);
            if (stream) gate.set(!verdict.doubt(), servers.ids());
            if (verdict.none_reported) return failure(ErrorCode::unreachable, verdict.unknown);
        }
        if (stream) return description_of(*stream, address);
        ANEL_TRY(may_make());
        return make_stream(connection, address, *new_log);
    });
}

}  // namespace

Result<Engine> open_engine(const EngineAddress& address, const std::optional<LogStart>& new_log, OutputFormat format) {
    ANEL_TRY(check_hosts(address));
    ANEL_TRY(check_logins_are_needed(address));
    Engine engine;
    engine.warnings =
        std::make_shared<Warnings>([](const std::string& text) { log_warning("ledger (ANEL_LEDGER): {}", text); },
                                   [](const std::string& text) { log_info("resolved: {}", text); });
    const auto recent = std::make_shared<RecentAnswers>();
    auto for_log = std::make_unique<NatsConnection>(address, engine.warnings, 0ms, recent);
    // Everything except the log uses a second connection, so that large appends do not delay the registry's heartbeats.
    std::shared_ptr<NatsConnection> second;
    std::unique_ptr<NatsRegister> nodes;
    const auto open_second = [&]() -> Result<void> {
        if (!second) second = std::make_shared<NatsConnection>(address, engine.warnings, 0ms, recent);
        ANEL_TRY(second->wait_until_tried());
        if (!nodes) nodes = std::make_unique<NatsRegister>(second, register_subject_of(address));
        return {};
    };
    const auto may_make = [&] { return open_second().and_then([&] { return check_no_live_node(*nodes, address); }); };
    const auto described = new_log ? std::optional{StreamDescription{*new_log, format}} : std::nullopt;
    KnownServers servers{address.ca, *for_log};
    const auto gate = std::make_shared<AppendGate>();
    const auto about = ANEL_TRY(find_stream(*for_log, address, servers, *gate, described, may_make));
    engine.format = about.format;
    engine.start = about.start;
    ANEL_TRY(with_retries(*engine.warnings, open_second));
    engine.warnings->end_reported();
    nodes->belong_to(about.start.id);
    engine.nodes = std::move(nodes);
    engine.log = std::make_unique<NatsLog>(std::move(for_log), stream_of(address),
                                           log_subject_of(address, about.start.id), address.unchecked ? nullptr : gate);
    engine.keys = std::make_unique<NatsValue>(second, address, about.start.id, "");
    engine.rotation = std::make_unique<NatsValue>(second, address, about.start.id, "-rotation");
    engine.readers = std::make_unique<NatsValue>(second, address, about.start.id, "-readers");
    engine.deleted = std::make_unique<NatsValue>(second, address, about.start.id, "-deleted");
    engine.watch = std::make_shared<std::jthread>(watch_servers(second, address, servers.by_name(), gate));
    engine.ask_replicas = [second] {
        const auto info = second->recent_log_info();
        return info ? log_replicas_of(*info) : std::nullopt;
    };
    engine.ask_servers = [second, survey = std::make_shared<ServerSurvey>(*second, address)] { return survey->ask(); };
    return engine;
}

}  // namespace anel
