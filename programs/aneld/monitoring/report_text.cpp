#include "programs/aneld/monitoring/report_text.hpp"

#include <nlohmann/json.hpp>

#include <bit>
#include <format>

#include "common/os/clock.hpp"
#include "programs/shared/settings/settings_json.hpp"
#include "ring/core/version.hpp"

namespace anel {
namespace {

std::int64_t ms(Duration interval) { return interval.count() / 1000; }

nlohmann::ordered_json timing_json(const Timing& timing) {
    return {{"token_timeout", ms(timing.token_timeout)},
            {"silence", ms(timing.silence)},
            {"hop_query", ms(timing.hop_query)},
            {"wake_resend", ms(timing.wake_resend)},
            {"link_hello_resend", ms(timing.link_hello_resend)},
            {"call_stagger", ms(timing.call_stagger)},
            {"late_answers", ms(timing.late_answers)},
            {"call_again", ms(timing.call_again)},
            {"answer_backoff", ms(timing.answer_backoff)},
            {"ring_beat", ms(timing.ring_beat)},
            {"ring_silent", ms(timing.ring_silent)},
            {"no_ring_after", ms(timing.no_ring_after)},
            {"durable_recheck", ms(timing.durable_recheck)},
            {"asleep", ms(timing.asleep)},
            {"heartbeat", ms(timing.heartbeat)},
            {"heartbeat_timeout", ms(timing.heartbeat_timeout)},
            {"leave_timeout", ms(timing.leave_timeout)}};
}

std::optional<std::int64_t> seconds_of(std::optional<std::chrono::seconds> time) {
    return time.transform(&std::chrono::seconds::count);
}

/// Returns the reason why the node is rejecting messages, or nullopt if it accepts them.
std::optional<std::string> refuses_because(Readiness readiness) {
    switch (readiness) {
        case Readiness::ready:
        case Readiness::slow_ledger: return std::nullopt;
        case Readiness::no_ring: return "it cannot reach the ring";
        case Readiness::no_space: return "the data folder has no free space; see the node's log for details";
        case Readiness::no_sync: return "syncs are not completing; check the disk";
        case Readiness::no_ledger: return "the replicated ledger is not accepting writes";
        case Readiness::no_keys: return "no client can be served; see the node's log for details";
        case Readiness::no_output: return "another program has changed or deleted output.txt";
        case Readiness::leaving: return "it is shutting down";
    }
    return std::nullopt;
}

std::string_view state_of(const NodeStatus& status) {
    if (status.phase == Phase::stopped && !status.leaving) return "paused";
    return status.leaving ? "leaving" : name_of(status.phase);
}

std::vector<std::string> warnings_of(const Report& report, const ProcessInfo& process) {
    auto lines = process.warnings();
    const auto health = process.health.now();
    // Without a leader, the NATS client's warnings are more specific than our own conclusions.
    for (auto& line : health.reaches_quorum() || lines.empty() ? health.warnings() : health.server_errors())
        lines.push_back(std::move(line));
    const auto& folder = report.folder;
    for (const auto& warning : folder.warnings) lines.push_back(warning.text);
    // If the disk is full, warn about any reader that prevents old files from being deleted. Do so even if no retention
    // limit is exceeded, because the reader would also block a manual `anel prune`.
    const bool is_blocker_reported = folder.blocker.empty() || folder.count(WarningCode::retention_blocked) > 0;
    if (report.node.readiness == Readiness::no_space && !is_blocker_reported) lines.push_back(folder.blocker);
    lines.insert(lines.begin(), report.warnings.begin(), report.warnings.end());
    return lines;
}

/// Adds the fields that are specific to multi-machine rings.
void add_machines(ReportedStatus& status, const Report& report, const ClusterHealth& health) {
    if (report.replica) status.folder_round = report.replica->stored.value;
    status.copies = health.copies();
    status.copies_wanted = health.copies_wanted();
    status.unreached.emplace();
    for (const auto node : health.unreached()) status.unreached->push_back(node.value);
}

}  // namespace

ReportedStatus status_of(const Report& report, const ProcessInfo& process) {
    const auto& node = report.node;
    const auto& settings = process.settings;
    const auto& config = settings.node;
    ReportedStatus status{
        .node = config.self.value,
        .incarnation = std::format("{:016x}", process.incarnation.value),
        .version = this_build().version,
        .commit = this_build().commit,
        .protocols = this_build().protocols,
        .state = std::string{state_of(node)},
        .taking_pushes = is_ready(node.readiness),
        .refuses_because = refuses_because(node.readiness),
        .warnings = warnings_of(report, process),
        .epoch = node.view ? node.view->epoch.value : node.tip.epoch.value,
        .ledger = hash_text(report.ledger.value),
        .nodes_expected = settings.nodes_expected,
        .segment = node.tip.segment.value,
        .round = node.tip.round.value,
        .sequence = node.tip.sequence.value,
        .durable_round = node.durable.value,
        .backup_age_seconds = seconds_of(report.folder.backup_age),
        .audit_age_seconds = seconds_of(report.folder.audit_age),
        .upload_age_seconds = seconds_of(report.folder.upload_age),
        .holder = node.holder,
        .parked = node.parked,
        .pending_messages = node.pending_messages,
        .pending_bytes = node.pending_bytes,
        .sessions = node.sessions,
        .idempotency_keys = node.idempotency_keys,
        .idempotency_window_seconds = seconds_of(node.idempotency_window),
        .clients = node.clients,
        .connections = report.transport.connections,
        .keys_needed = report.keys_needed,
        .open_to_network = report.open,
        .power_cut_risk = process.power_cut_risk.empty() ? std::nullopt : std::optional{process.power_cut_risk},
        .connections_max = settings.connections,
        .memory_bytes = resident_bytes(),
        .memory_bytes_max = settings.memory_bytes,
        .uptime_ms = ms(steady_now() - process.started.steady),
        .token_timeout_ms = ms(config.timing.token_timeout),
        .mode = std::string{name_of(node.view ? node.view->mode : config.mode)},
        .configured_mode = std::string{name_of(config.mode)},
        .hop_delay_ms = ms(settings.hop_delay),
        .overdue_after_ms = ms(node.overdue_after),
        .timing = timing_json(config.timing),
        .format = std::string{name_of(config.format)},
        .settings = settings_json<nlohmann::ordered_json>(config.format, report.folder.settings),
        .time_ms = moment_now().wall_us / 1000,
        .data = settings.data,
        .http_port = settings.http_port,
        .http_bind = settings.http_bind};
    if (node.view) {
        status.coordinator = node.view->coordinator.value;
        for (const auto& member : node.view->members) {
            status.members.push_back(member.id.value);
            status.incarnations.push_back(std::format("{:016x}", member.incarnation.value));
        }
    }
    for (const auto& reader : report.folder.readers) {
        status.readers.push_back({reader.name, reader.committed_to.value, reader.behind(node.tip.sequence)});
        if (reader.is_hold()) status.readers.back().backup = reader.backup;
    }
    for (const auto& [id, at] : report.living)
        status.living.push_back({id.value, at.clients, at.nodes, at.version, at.protocols});
    if (config.remote_ledger) add_machines(status, report, process.health.now());
    return status;
}

std::string as_text(const nlohmann::ordered_json& json) {
    return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

std::string status_json(const Report& report, const ProcessInfo& process) {
    return as_text(as_json(status_of(report, process)));
}

namespace {

using Json = nlohmann::ordered_json;

/// Returns the non-empty buckets as [[bucket, count], ...].
Json buckets_of(const Histogram& histogram) {
    auto list = Json::array();
    for (std::size_t bucket = 0; bucket < Histogram::bucket_count; ++bucket) {
        if (histogram.in_bucket(bucket) > 0) list.push_back({bucket, histogram.in_bucket(bucket)});
    }
    return list;
}

Json ids_of_votes(std::uint64_t votes) {
    auto list = Json::array();
    for (std::uint64_t id = 0; id < limits::nodes_max; ++id) {
        if ((votes >> id & 1U) != 0) list.push_back(id);
    }
    return list;
}

Json token_of(const TokenSeen& token) {
    Json json{{"epoch", token.epoch.value}, {"hop", token.hop.value}, {"open", nullptr}};
    if (!token.open) return json;
    auto bids = Json::array();
    for (const auto& bid : token.bids) {
        bids.push_back({{"node", bid.node.value}, {"frames", bid.frames}});
        // The timestamp is sent as a string, because JavaScript rounds large integers.
        if (bid.earliest) bids.back()["earliest"] = std::to_string(*bid.earliest);
    }
    json["open"] = {{"candidate", token.candidate.value}, {"votes", ids_of_votes(token.votes)}, {"bids", bids}};
    return json;
}

const char* code_of(TokenEvent::Kind kind) {
    switch (kind) {
        case TokenEvent::Kind::hop: return "hop";
        case TokenEvent::Kind::write: return "write";
        case TokenEvent::Kind::fenced: return "fenced";
    }
    return "";
}

const char* code_of(Departure departure) {
    switch (departure) {
        case Departure::left: return "left";
        case Departure::died: return "died";
        case Departure::lost: return "lost";
        case Departure::silent: return "silent";
    }
    return "";
}

/// Returns the events, newest first. A large ring reports fewer, so that the document fits into a control message.
Json events_of(const TokenHistory& history, NodeId self) {
    constexpr std::size_t bids_and_votes_max = 256;
    auto list = Json::array();
    for (std::size_t age = 0, listed = 0; age < history.size() && listed < bids_and_votes_max; ++age) {
        const auto& event = history.recent(age);
        listed += event.token.bids.size() + static_cast<std::size_t>(std::popcount(event.token.votes));
        auto& json = list.emplace_back(token_of(event.token));
        json["kind"] = code_of(event.kind);
        json["node"] = self.value;
        json["round"] = event.round.value;
        json["messages"] = event.messages;
        if (event.messages > 0) json["first"] = event.first.value;
    }
    return list;
}

Json views_of(const std::deque<ViewSeen>& views) {
    auto list = Json::array();
    for (const auto& view : views) {
        auto members = Json::array();
        for (const auto id : view.members) members.push_back(id.value);
        auto departures = Json::array();
        for (const auto& [id, how] : view.departures)
            departures.push_back({{"node", id.value}, {"kind", code_of(how)}});
        list.push_back({{"epoch", view.epoch.value},
                        {"coordinator", view.coordinator.value},
                        {"members", members},
                        {"why", view.why},
                        {"departures", departures},
                        {"wall_ms", view.wall_us / 1000}});
    }
    return list;
}

}  // namespace

std::string metrics_json(const Report& report, const ProcessInfo& process) {
    const auto& ring = report.ring;
    auto status = as_json(status_of(report, process));
    status.erase("timing");
    status.erase("living");
    auto living = nlohmann::ordered_json::array();
    for (const auto& [node, registration] : report.living) living.push_back(node.value);
    return as_text({{"status", status},
                    {"living", living},
                    {"token", token_of(report.token)},
                    {"written", {ring.written_first.value, ring.written_last.value}},
                    {"views", views_of(report.views)},
                    {"events", events_of(report.history, process.settings.node.self)},
                    {"acks", ring.acks},
                    {"rejects", ring.rejects},
                    {"busys", ring.busys},
                    {"ack_us", buckets_of(report.histograms.ack_us)},
                    {"lap_us", buckets_of(report.histograms.lap_us)},
                    {"fsync_us", buckets_of(process.sync_us.now())}});
}

}  // namespace anel
