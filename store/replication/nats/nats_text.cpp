#include "store/replication/nats/nats_text.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <format>
#include <sstream>

#include "common/base/format_version.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/base64.hpp"
#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "store/replication/nats/nats.hpp"

namespace anel {
namespace {

/// The version in a stream's description.
constexpr unsigned stream_layout = 6;

/// Null if there is no such member.
const nlohmann::json& member(const nlohmann::json& object, const char* name) {
    static const nlohmann::json none;
    return object.contains(name) ? object[name] : none;
}

/// Returns 0 if the member is missing or is not an unsigned number.
std::uint64_t number_in(const nlohmann::json& object, const char* name) {
    const auto& value = member(object, name);
    return value.is_number_unsigned() ? value.get<std::uint64_t>() : 0;
}

/// Returns an empty string if the member is missing or is not a string.
std::string text_in(const nlohmann::json& object, const char* name) {
    const auto& value = member(object, name);
    return value.is_string() ? value.get<std::string>() : std::string{};
}

std::vector<std::string> lossy_settings_in(const nlohmann::json& config) {
    std::vector<std::string> found;
    if (const auto ns = number_in(config, "max_age"))
        found.push_back(std::format("max_age = {} s", ns / 1'000'000'000));
    for (const auto* name : {"max_msgs", "max_msgs_per_subject"}) {
        if (const auto count = number_in(config, name)) found.push_back(std::format("{} = {}", name, count));
    }
    if (const auto bytes = number_in(config, "max_bytes"); bytes != 0 && bytes < nats_log_bytes)
        found.push_back(std::format("max_bytes = {}", bytes));
    for (const auto& [name, usual] : {std::pair{"retention", "limits"}, std::pair{"storage", "file"}}) {
        if (const auto value = text_in(config, name); !value.empty() && value != usual)
            found.push_back(std::format("{} = {}", name, value));
    }
    return found;
}

LogReplicas::Replica replica_in(const nlohmann::json& peer) {
    // The leader polls each replica once a second, but takes much longer than this to report it as `offline`.
    constexpr std::chrono::milliseconds replica_silent_max{2500};
    // `active` is 0 for a replica that this leader has never heard from.
    const std::chrono::nanoseconds silent{number_in(peer, "active")};
    const bool is_current = member(peer, "current") == true;
    const bool is_unheard = silent > replica_silent_max || (silent.count() == 0 && !is_current);
    return {.server = text_in(peer, "name"),
            .is_offline = member(peer, "offline") == true || is_unheard,
            .lag = is_current ? 0 : std::max<std::uint64_t>(number_in(peer, "lag"), 1)};
}

/// Empty if there is no such header.
std::string_view header_in(std::string_view headers, std::string_view name) {
    const auto start = std::format("\r\n{}: ", name);
    const auto at = headers.find(start);
    if (at == headers.npos) return {};
    headers.remove_prefix(at + start.size());
    return headers.substr(0, headers.find('\r'));
}

std::uint64_t remaining_of(std::uint64_t limit, std::uint64_t taken) { return limit - std::min(limit, taken); }

}  // namespace

std::string to_text(const StreamDescription& about) {
    return std::format("anel ledger {:016x} {} after round {} {:016x} layout {}", about.start.id.value,
                       name_of(about.format), about.start.round.value, about.start.hash, stream_layout);
}

std::optional<StreamDescription> parse_description(std::string_view text) {
    std::istringstream words{std::string{text}};
    StreamDescription about;
    std::string anel, ledger, format, after, round, layout;
    unsigned version = 0;
    words >> anel >> ledger >> std::hex >> about.start.id.value >> format >> after >> round >> std::dec >>
        about.start.round.value >> std::hex >> about.start.hash >> layout >> std::dec >> version;
    if (!words || anel != "anel" || version != stream_layout) return std::nullopt;
    if (format == "jsonl") about.format = OutputFormat::jsonl;
    return about;
}

std::string to_text(const Announcement& announcement) {
    const auto word = [](const std::string& text) { return text.empty() ? "-" : text; };
    return std::format("{} {} {:016x} {:016x} {} {} {} {:016x} {} {} {:x}", announcement.what, announcement.id.value,
                       announcement.number, announcement.node.incarnation.value, word(announcement.node.nodes),
                       word(announcement.node.clients), word(announcement.node.key), announcement.ledger.value,
                       word(announcement.node.version), word(join(announcement.node.protocols, ",")),
                       announcement.question);
}

std::optional<Announcement> parse_announcement(std::string_view text) {
    std::istringstream words{std::string{text}};
    Announcement announcement;
    std::string protocols;
    words >> announcement.what >> announcement.id.value >> std::hex >> announcement.number >>
        announcement.node.incarnation.value >> announcement.node.nodes >> announcement.node.clients >>
        announcement.node.key >> announcement.ledger.value >> announcement.node.version >> protocols;
    announcement.node.protocols = parse_numbers(protocols);
    if (!words || announcement.id.value >= limits::nodes_max) return std::nullopt;
    words >> announcement.question;  // a node without this field is still heard, so that we can report its protocol
    return announcement;
}

JetStreamAnswer parse_answer(std::string_view text) {
    JetStreamAnswer answer;
    answer.body = nlohmann::json::parse(text, nullptr, false);
    if (!answer.body.contains("error")) return answer;
    answer.error_code = number_in(answer.body["error"], "err_code");
    answer.error = text_in(answer.body["error"], "description");
    if (answer.error.empty()) answer.error = "error";
    return answer;
}

bool JetStreamAnswer::is_refusal() const {
    constexpr std::array<std::uint64_t, 9> ordinary{
        10008,           // the cluster has no leader
        10009,           // this server is not the leader
        no_such_entry,   // handled by the caller
        10058,           // another node has created the stream
        no_such_stream,  // handled by the caller
        10071,           // wrong last sequence
        not_clustered,   // handled by the caller
        10118,           // the stream's servers are offline
        10164,           // wrong last sequence, counting appends in flight
    };
    return !error.empty() && std::ranges::find(ordinary, error_code) == ordinary.end();
}

Error refusal_in(const JetStreamAnswer& answer) {
    // NATS has no specific code for a full disk, so we match on the message. This affects only the hint.
    const auto mentions = [&](std::string_view word) { return answer.error.find(word) != std::string::npos; };
    const bool is_full = mentions("storage") || mentions("resource") || mentions("space");
    return {ErrorCode::unreachable, std::format("the servers report \"{}\"", answer.error),
            is_full ? free_space_hint : ""};
}

std::optional<std::uint64_t> position_of(const JetStreamAnswer& ack) {
    if (!ack.error.empty() || (ack.body.contains("duplicate") && ack.body["duplicate"] != false)) return std::nullopt;
    const auto position = number_in(ack.body, "seq");
    return position == 0 ? std::nullopt : std::optional{position};
}

std::optional<StreamFacts> stream_facts_of(const JetStreamAnswer& info) {
    const auto& config = member(info.body, "config");
    const auto& state = member(info.body, "state");
    const auto& cluster = member(info.body, "cluster");
    if (!info.error.empty() || !config.is_object() || !state.is_object()) return std::nullopt;
    StreamFacts stream;
    stream.description = text_in(config, "description");
    stream.lossy_settings = lossy_settings_in(config);
    stream.range = {std::max<std::uint64_t>(number_in(state, "first_seq"), 1), number_in(state, "last_seq")};
    stream.copies.wanted = number_in(config, "num_replicas");
    stream.copies.last = stream.range.last;
    stream.copies.stream = text_in(config, "name");
    stream.copies.leader = text_in(cluster, "leader");
    stream.copies.leader_since = text_in(cluster, "leader_since");
    for (const auto& peer : member(cluster, "replicas")) stream.copies.replicas.push_back(replica_in(peer));
    // A standalone server names itself as the leader, and as the cluster too if it is a leaf node.
    const auto cluster_name = text_in(cluster, "name");
    stream.is_clustered = stream.copies.wanted > 1 || (!cluster_name.empty() && cluster_name != stream.copies.leader);
    stream.has_leader = !stream.copies.leader.empty() || stream.copies.wanted == 1;
    return stream;
}

std::optional<LogReplicas> log_replicas_of(const JetStreamAnswer& info) {
    const auto stream = stream_facts_of(info);
    if (!stream || !stream->has_leader) return std::nullopt;
    if (stream->copies.wanted != 1) return stream->copies;
    return LogReplicas{.wanted = 1, .last = stream->copies.last, .replicas = {}, .stream = stream->copies.stream};
}

Result<StreamDescription> description_of(const StreamFacts& stream, const EngineAddress& address) {
    if (const auto about = parse_description(stream.description)) return *about;
    const auto what = "the stream " + stream_of(address);
    // The description has the same prefix and suffix in every layout version.
    const std::string_view text = stream.description;
    const auto layout =
        text.starts_with("anel ledger ") ? parse_number(text.substr(text.rfind(' ') + 1)) : std::nullopt;
    if (layout > stream_layout) return newer_format(what, *layout, stream_layout);
    if (layout && layout < stream_layout)
        return older_format(what,
                            "run anel repair --adopt on one node's folder, and then anel migrate; to start anew, give "
                            "all nodes empty folders. Either way, change the name at the end of ANEL_LEDGER");
    return wrong_ledger(what + " was not created by this version of Anel", "choose another name");
}

bool is_misplaced(std::uint64_t position, std::string_view expected) {
    const auto after = parse_number(expected);
    return after && *after + 1 != position;
}

std::optional<ReplicatedLog::Entry> entry_of(const JetStreamAnswer& got) {
    const auto& message = member(got.body, "message");
    std::string bytes;
    std::string headers;
    if (!got.error.empty() || !message.is_object() || !append_from_base64(bytes, text_in(message, "data")) ||
        !append_from_base64(headers, text_in(message, "hdrs"))) {
        return std::nullopt;
    }
    const auto position = number_in(message, "seq");
    return ReplicatedLog::Entry{position, Blob::copy(bytes),
                                is_misplaced(position, header_in(headers, expected_header))};
}

std::optional<std::uint64_t> free_space_of_account(const JetStreamAnswer& info, std::uint64_t replicas) {
    // An account has either a limit per replication factor, or a single limit that counts every replica.
    const auto& tier = member(member(info.body, "tiers"), std::format("R{}", replicas).c_str());
    const auto& account = tier.is_null() ? info.body : tier;
    const auto limit = number_in(member(account, "limits"), "max_storage");
    if (limit == 0) return std::nullopt;
    return remaining_of(limit, number_in(account, "reserved_storage")) / (tier.is_null() ? replicas : 1);
}

std::optional<Delivery> parse_delivery(std::string_view reply_to) {
    // The format is $JS.ACK.stream.consumer.tries.position.number.time.left. A longer variant has two extra tokens
    // before the stream name.
    if (!reply_to.starts_with("$JS.ACK.")) return std::nullopt;
    const int words_before = std::ranges::count(reply_to, '.') > 8 ? 7 : 5;
    for (int word = 0; word < words_before; ++word) take_until('.', reply_to);
    const auto position = parse_number(take_until('.', reply_to));
    const auto number = parse_number(take_until('.', reply_to));
    if (!position || !number) return std::nullopt;
    return Delivery{*position, *number};
}

std::string field_of_page(std::string_view page, const char* name) {
    return text_in(nlohmann::json::parse(page, nullptr, false), name);
}

std::uint16_t port_in_greeting(std::string_view greeting) {
    return static_cast<std::uint16_t>(number_in(nlohmann::json::parse(greeting, nullptr, false), "port"));
}

std::optional<ServerFacts> parse_server_facts(std::string_view varz, std::string_view jsz) {
    const auto server = nlohmann::json::parse(varz, nullptr, false);
    const auto jetstream = nlohmann::json::parse(jsz, nullptr, false);
    const auto& config = member(jetstream, "config");
    ServerFacts facts{text_in(server, "server_name"),
                      text_in(server, "server_id"),
                      text_in(server, "version"),
                      member(config, "sync_always") == true,
                      remaining_of(number_in(config, "max_storage"), number_in(jetstream, "reserved_storage")),
                      number_in(member(server, "cluster"), "cluster_port") != 0,
                      {}};
    if (facts.version.empty() || text_in(config, "store_dir").empty()) return std::nullopt;
    for (const auto& other : member(server, "connect_urls")) {
        if (other.is_string()) facts.cluster.push_back(other.get<std::string>());
    }
    return facts;
}

}  // namespace anel
