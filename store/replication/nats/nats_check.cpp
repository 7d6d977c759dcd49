#include "store/replication/nats/nats_check.hpp"

#include <algorithm>
#include <cstdio>
#include <format>
#include <future>
#include <iterator>
#include <limits>
#include <ranges>
#include <set>
#include <thread>

#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/os/address.hpp"
#include "common/text/concat.hpp"
#include "store/replication/nats/nats.hpp"

namespace anel {
namespace {

constexpr std::pair<int, int> server_version_min{2, 14};
constexpr auto unless = "or add the option unchecked to ANEL_LEDGER to skip this check";

Error unsafe(std::string cause, std::string hint) {
    return {ErrorCode::bad_configuration, std::move(cause), std::move(hint)};
}

/// Returns an error if this server's acks cannot be trusted.
std::optional<Error> fault_of(const ServerFacts& server) {
    std::pair<int, int> number{};
    std::sscanf(server.version.c_str(), "%d.%d", &number.first, &number.second);
    if (number < server_version_min) {
        return unsafe(std::format("the server {} runs nats-server {}", server.name, server.version),
                      std::format("use {}.{} or newer (reference/machines.md, \"Upgrading the servers\"), {}",
                                  server_version_min.first, server_version_min.second, unless));
    }
    if (server.syncs_always) return {};
    return unsafe(
        std::format("the server {} does not sync each write, so a power cut may lose acked messages", server.name),
        std::format("set sync_interval: always in its jetstream block and restart the server, {}", unless));
}

constexpr auto keys_hidden_text = "the replicas of the key stream cannot be checked, because ";

std::string space_shortage(const KnownServers& read, const EngineAddress& address) {
    const auto with_space = static_cast<std::size_t>(std::ranges::count_if(
        read.by_name(), [](const auto& server) { return server.second.free_bytes >= nats_log_bytes; }));
    if (with_space == read.by_name().size() || with_space + read.silent().size() >= replicas_for(address)) return {};
    return std::format("{} of {} servers have storage left for a new ledger; {}", with_space, read.by_name().size(),
                       free_space_hint);
}

}  // namespace

std::optional<Error> replica_shortage(const EngineAddress& address, const StreamFacts& stream) {
    if (stream.copies.wanted >= nats_servers_min || !stream.is_clustered) return {};
    return unsafe(std::format("the stream {} has too few replicas ({})", stream_of(address), stream.copies.wanted),
                  std::format("run nats stream edit {} --replicas {}", stream_of(address), replicas_for(address)));
}

ServersVerdict assess_servers(KnownServers& servers, const EngineAddress& address,
                              const std::optional<StreamFacts>& stream) {
    std::set<std::string> replicas;
    std::set<std::string> offline;
    if (stream && !stream->copies.leader.empty()) {
        replicas.insert(stream->copies.leader);
        for (const auto& replica : stream->copies.replicas) {
            replicas.insert(replica.server);
            if (replica.is_offline) offline.insert(replica.server);
        }
    }
    servers.refresh(address.servers, replicas);
    const auto& known = servers.by_name();
    if (replicas.empty()) std::ranges::copy(std::views::keys(known), std::inserter(replicas, replicas.end()));

    ServersVerdict verdict;
    std::vector<std::string> unknown;
    verdict.none_reported = std::ranges::none_of(replicas, [&](const auto& name) { return known.contains(name); });
    if (replicas.empty()) unknown.emplace_back("the servers in ANEL_LEDGER");
    for (const auto& name : replicas) {
        const bool is_known = known.contains(name);
        if (offline.contains(name) && !(is_known && servers.has_answered(name))) continue;
        if (!is_known) unknown.push_back(name);
        else if (!verdict.unsafe) verdict.unsafe = fault_of(known.at(name));
    }
    const auto is_alone = [](const auto& server) { return !server.second.is_clustered; };
    verdict.is_standalone = stream ? !stream->is_clustered : std::ranges::any_of(known, is_alone);
    if (stream) verdict.too_few = replica_shortage(address, *stream);
    if (verdict.is_standalone) {
        verdict.too_few = unsafe("a server without a cluster stores the ledger on only one disk",
                                 std::format("use a cluster of at least {} servers, {}", nats_servers_min, unless));
    }
    if (!stream) verdict.no_space = space_shortage(servers, address);
    if (unknown.empty()) return verdict;
    const bool is_listed = !servers.silent().empty();
    verdict.unknown = std::format(
        "a monitoring page is needed to check whether these servers sync each write: {} ({}): {}, {}",
        join(unknown, ", "), is_listed ? join(servers.silent(), "; ") : "they are not listed in ANEL_LEDGER",
        is_listed ? "enable monitoring on the client port plus 4000 (http: 8222)" : "list them and restart the node",
        unless);
    return verdict;
}

ServerSurvey::ServerSurvey(NatsConnection& connection, EngineAddress address)
    : connection_{connection},
      address_{std::move(address)},
      pages_{address_.ca, connection},
      key_info_subject_{"$JS.API.STREAM.INFO." + keys_stream_of(address_)} {}

std::vector<ServerHealth> ServerSurvey::ask() {
    auto asked = std::async([this] { return ask_about_keys(); });
    auto servers = check_all(&ServerSurvey::check_greeting);
    const auto keys = asked.get();
    for (auto& server : servers) {
        server.keys = keys;
        server.keys_hidden = keys_hidden_;
    }
    return servers;
}

std::vector<ServerHealth> ServerSurvey::log_in() { return check_all(&ServerSurvey::check_login); }

std::vector<ServerHealth> ServerSurvey::check_all(Check check) {
    std::vector<std::future<ServerHealth>> asked;
    for (const auto& server : address_.servers) {
        asked.push_back(std::async([this, check, &server] {
            name_this_thread("anel-nats-check");
            return (this->*check)(server);
        }));
    }
    std::vector<ServerHealth> answers;
    for (auto& one : asked) answers.push_back(one.get());
    return answers;
}

ServerHealth ServerSurvey::check_greeting(const std::string& server) {
    const auto at = endpoint_of(server).value_or(Endpoint{});
    auto health = pages_.health_of(at);
    health.answers = pages_.greeting_of(at).has_value();
    return health;
}

ServerHealth ServerSurvey::check_login(const std::string& server) {
    auto health = pages_.health_of(endpoint_of(server).value_or(Endpoint{}));
    auto handle = NatsLogin{address_}.to(server, timeout());
    health.answers = !handle || *handle;
    if (!handle) health.refusal = handle.error().message();
    if (!handle || !*handle) return health;
    // Try the permission on this temporary connection, so that a refusal disturbs nothing else.
    NatsSocket socket{std::move(*handle), server};
    socket.publish({.subject = key_info_subject_});
    socket.ping(timeout());
    if (const auto refusal = socket.refusal(); !refusal.empty()) health.keys_hidden = keys_hidden_text + refusal;
    return health;
}

std::optional<LogReplicas> ServerSurvey::ask_about_keys() {
    if (!keys_hidden_.empty()) return std::nullopt;
    const auto response = connection_.begin_request({.subject = key_info_subject_});
    if (const auto allowed = connection_.try_subjects({}, {});
        !allowed && allowed.error().cause.find(key_info_subject_) != std::string::npos) {
        keys_hidden_ = keys_hidden_text + allowed.error().cause + ". Grant this one, and restart the node";
        return std::nullopt;
    }
    const auto info = response->pop_answer(std::chrono::steady_clock::now() + timeout());
    return info ? log_replicas_of(*info) : std::nullopt;
}

std::optional<Error> assess_stream(const EngineAddress& address, const StreamFacts& stream) {
    if (stream.lossy_settings.empty()) return {};
    return unsafe(std::format("the stream {} has {}, so it can lose rounds that a node needs to restart",
                              stream_of(address), join(stream.lossy_settings, " and ")),
                  "undo that with nats stream edit; the only limit should be a max_bytes of at least 4 GiB");
}

Result<void> check_hosts(const EngineAddress& address) {
    if (std::ranges::all_of(address.servers, [](const auto& server) { return endpoint_of(server).has_value(); }))
        return {};
    const auto all = hide_passwords(join(address.servers, ","));
    return wrong_ledger(std::format("{}: each server must be host:port", all));
}

Result<void> check_logins_are_needed(const EngineAddress& address) {
    std::vector<std::future<Result<bool>>> asked;
    for (const auto& server : address.servers) {
        asked.push_back(std::async([&address, &server] {
            name_this_thread("anel-nats-check");
            return NatsLogin{address}.refuses_strangers(server, std::chrono::seconds{1});
        }));
    }
    for (auto& one : asked) {
        if (const auto checked = one.get(); !checked) return wrong_ledger(checked.error().cause, checked.error().hint);
    }
    return {};
}

Result<void> check_connection(NatsConnection& connection, const EngineAddress& address) {
    constexpr std::size_t payload_bytes_min = 64 * 1024;
    ANEL_TRY(connection.wait_until_tried());
    // These probes have no effect: nodes cannot parse `{}`, and the servers reject it as a request.
    const auto stream = stream_of(address);
    ANEL_TRY(connection.try_subjects(
        {register_subject_of(address), log_info_subject(address), "$JS.API.STREAM.MSG.GET." + stream,
         "$JS.API.CONSUMER.CREATE." + stream, "$JS.FC." + stream + ".none.none", key_read_subject(address)},
        {register_subject_of(address), new_inbox(), new_inbox() + ".*"}));
    if (connection.payload_bytes_max() >= payload_bytes_min) return {};
    return wrong_ledger(std::format("the servers' max_payload is {} bytes; it must be at least {}",
                                    connection.payload_bytes_max(), payload_bytes_min));
}

Result<std::optional<StreamFacts>> ask_for_stream(NatsConnection& connection, const EngineAddress& address) {
    const auto answer = connection.ask("STREAM.INFO." + stream_of(address));
    if (answer && answer->error_code == JetStreamAnswer::no_such_stream) return std::nullopt;
    if (answer && answer->is_refusal()) return std::unexpected{refusal_in(*answer)};
    if (auto stream = answer ? stream_facts_of(*answer) : std::nullopt; stream && stream->has_leader) return stream;
    return failure(
        ErrorCode::unreachable,
        "JetStream is not responding: the servers are electing a leader, most of them are down, or JetStream is "
        "disabled or in another domain (reference/machines.md, \"Accounts and domains\")");
}

namespace {

// The NATS checks of `anel doctor`. They match a node's startup checks, but change nothing.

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
