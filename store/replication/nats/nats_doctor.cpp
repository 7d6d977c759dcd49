// The NATS checks of `anel doctor`. They match a node's startup checks, but change nothing.

#include <format>
#include <limits>
#include <thread>

#include "common/base/try.hpp"
#include "common/text/concat.hpp"
#include "store/replication/nats/nats.hpp"
#include "store/replication/nats/nats_check.hpp"

namespace anel {
namespace {

/// The timeout is generous because `anel doctor`, unlike a node, does not retry with longer timeouts.
constexpr std::chrono::seconds doctor_timeout{5};

/// Returns a message for each server that a node could not fail over to, or else for a missing permission.
std::vector<std::string> login_warnings(const std::vector<ServerHealth>& servers) {
    std::vector<std::string> lines;
    for (const auto& server : servers) {
        if (!server.accepts_login()) lines.push_back(server.login_warning());
    }
    if (lines.empty() && !servers.front().keys_hidden.empty()) lines.push_back(servers.front().keys_hidden);
    return lines;
}

/// Waits long enough for a leader election. An error quotes the servers that know a cause.
Result<std::optional<StreamFacts>> wait_for_stream(NatsConnection& connection, ServerSurvey& survey,
                                                   const EngineAddress& address) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::seconds{10};
    auto stream = ask_for_stream(connection, address);
    for (; !stream && std::chrono::steady_clock::now() < until; stream = ask_for_stream(connection, address)) {
        std::this_thread::sleep_for(std::chrono::milliseconds{200});
    }
    if (stream) return stream;
    for (const auto& server : survey.log_in()) {
        if (!server.error.empty()) stream.error().cause += "; " + server.warning();
    }
    return stream;
}

/// Tests write access without changing the log, by appending with an expected position that cannot match. The servers
/// check the position last, so their response reveals any other problem.
Result<void> try_append(NatsConnection& connection, const EngineAddress& address, const StreamFacts& stream) {
    const auto about = ANEL_TRY(description_of(stream, address));
    const auto never = std::to_string(std::numeric_limits<std::int64_t>::max());
    const auto answer =
        connection.request({.subject = log_subject_of(address, about.start.id), .headers = {{expected_header, never}}});
    if (answer && answer->is_refusal()) return std::unexpected{refusal_in(*answer)};
    return connection.try_subjects({}, {});
}

/// Checks that this account could create the stream and write to it.
Result<void> try_new_stream(NatsConnection& connection, const EngineAddress& address, std::size_t replicas) {
    ANEL_TRY(connection.try_subjects({"$JS.API.STREAM.CREATE." + stream_of(address), log_subject_of(address, {})}, {}));
    ANEL_TRY(connection.try_subjects({"$JS.API.STREAM.CREATE." + keys_stream_of(address)}, {}));
    const auto account = connection.ask("INFO");
    const auto free_bytes = account ? free_space_of_account(*account, replicas) : std::nullopt;
    if (!free_bytes || *free_bytes >= nats_log_bytes) return {};
    return failure(ErrorCode::unreachable,
                   std::format("the NATS account has only {} MiB of storage left on each server; {}",
                               *free_bytes / 1024 / 1024, free_space_hint));
}

}  // namespace

Result<ServersFound> check_servers(const EngineAddress& address) {
    ANEL_TRY(check_hosts(address));
    ANEL_TRY(check_logins_are_needed(address));
    NatsConnection connection{address, std::make_shared<Warnings>(), doctor_timeout};
    ANEL_TRY(check_connection(connection, address));
    ServerSurvey survey{connection, address};
    auto warnings = login_warnings(survey.log_in());
    KnownServers servers{address.ca, connection};
    const auto stream = ANEL_TRY(wait_for_stream(connection, survey, address));
    const auto verdict = assess_servers(servers, address, stream);
    const auto& refusal = verdict.refusal();
    if (!address.unchecked && refusal) return wrong_ledger(refusal->cause, refusal->hint);
    if (!address.unchecked && !verdict.unknown.empty()) return failure(ErrorCode::unreachable, verdict.unknown);
    if (!verdict.no_space.empty()) return failure(ErrorCode::unreachable, verdict.no_space);
    ANEL_TRY(stream ? try_append(connection, address, *stream)
                    : try_new_stream(connection, address, verdict.is_standalone ? 1 : replicas_for(address)));
    if (refusal) warnings.push_back(refusal->message());
    if (!verdict.unknown.empty()) warnings.push_back(verdict.unknown);
    if (const auto lossy = stream ? assess_stream(address, *stream) : std::nullopt)
        warnings.push_back(lossy->message());
    ServersFound found{join(warnings, ". "), std::nullopt};
    if (stream) found.ledger = ANEL_TRY(description_of(*stream, address)).start.id;
    return found;
}

}  // namespace anel
