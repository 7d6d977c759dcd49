#include "ring/replicated/nats/nats_text.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <sstream>

#include "common/limits.hpp"
#include "ring/replicated/log_entry.hpp"

namespace anel {
namespace {

/// Null if there is no such member.
const nlohmann::json& member(const nlohmann::json& object, const char* name) {
    static const nlohmann::json none;
    return object.contains(name) ? object[name] : none;
}

}  // namespace

std::string to_text(const StreamDescription& about) {
    return fmt::format("anel ledger {:016x} {} after round {} {:016x} layout {}", about.start.id.value,
                       name_of(about.format), about.start.round.value, about.start.hash, entry_format);
}

std::optional<StreamDescription> parse_description(std::string_view text) {
    std::istringstream words{std::string{text}};
    StreamDescription about;
    std::string anel, ledger, format, after, round, layout;
    unsigned version = 0;
    words >> anel >> ledger >> std::hex >> about.start.id.value >> format >> after >> round >> std::dec >>
        about.start.round.value >> std::hex >> about.start.hash >> layout >> std::dec >> version;
    if (!words || anel != "anel" || version != entry_format) return std::nullopt;
    if (format == "jsonl") about.format = OutputFormat::jsonl;
    return about;
}

std::string to_text(const Announcement& told) {
    const auto word = [](const std::string& text) { return text.empty() ? "-" : text; };
    return fmt::format("{} {} {:016x} {:016x} {} {} {}", told.what, told.id.value, told.number,
                       told.node.incarnation.value, word(told.node.nodes), word(told.node.clients),
                       word(told.node.key));
}

std::optional<Announcement> parse_announcement(std::string_view text) {
    std::istringstream words{std::string{text}};
    Announcement told;
    words >> told.what >> told.id.value >> std::hex >> told.number >> told.node.incarnation.value >> told.node.nodes >>
        told.node.clients >> told.node.key;
    if (!words || told.id.value >= limits::nodes_max) return std::nullopt;
    return told;
}

std::optional<std::uint64_t> parse_stream_ack(std::string_view text) {
    const auto ack = nlohmann::json::parse(text, nullptr, false);
    const auto& sequence = member(ack, "seq");
    if (ack.contains("error") || (ack.contains("duplicate") && ack["duplicate"] != false)) return std::nullopt;
    if (!sequence.is_number_unsigned() || sequence == 0) return std::nullopt;
    return sequence.get<std::uint64_t>();
}

std::optional<ServerFacts> parse_server_facts(std::string_view text) {
    const auto page = nlohmann::json::parse(text, nullptr, false);
    const auto& version = member(page, "version");
    if (!version.is_string()) return std::nullopt;
    const auto& jetstream = member(member(page, "jetstream"), "config");
    return ServerFacts{version.get<std::string>(), !jetstream.is_null(), member(jetstream, "sync_always") == true};
}

}  // namespace anel
