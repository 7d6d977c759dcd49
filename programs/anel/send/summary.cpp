#include "programs/anel/send/summary.hpp"

#include <algorithm>
#include <format>
#include <print>

#include "common/base/print_error.hpp"
#include "common/text/base64.hpp"
#include "common/text/escape.hpp"
#include "common/text/plural.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"

namespace anel::command {
namespace {

using client::Client;
using client::Code;

constexpr std::size_t listed_max = 20;  ///< --json output has no such limit
constexpr std::size_t shown_bytes = 60;

/// Returns the start of a message, escaped to fit on one printable line.
std::string shown(std::string_view text) {
    std::string line;
    append_escaped(line, text.substr(0, shown_bytes));
    return text.size() <= shown_bytes ? line : line + "...";
}

/// Adds a field losslessly. As in the jsonl format, invalid UTF-8 is encoded in a field called NAME_base64.
void add_exactly(nlohmann::json& object, const std::string& name, const std::string& bytes) {
    if (is_utf8(bytes)) {
        object[name] = bytes;
        return;
    }
    std::string encoded;
    append_base64(encoded, bytes);
    object[name + "_base64"] = encoded;
}

nlohmann::json failed_as_json(const std::vector<Failed>& list) {
    auto out = nlohmann::json::array();
    for (const auto& one : list) {
        out.push_back({{"number", one.message}, {"code", name_of(one.error.code)}, {"error", to_text(one.error)}});
        add_exactly(out.back(), "message", one.text);
    }
    return out;
}

nlohmann::json lost_as_json(const std::vector<client::Lost>& list) {
    auto out = nlohmann::json::array();
    for (const auto& one : list) {
        const auto first = one.first ? nlohmann::json(one.first->value) : nlohmann::json();
        out.push_back({{"first_sequence", first}, {"last_sequence", one.last.value}, {"error", one.text}});
    }
    return out;
}

void print_list(const SendOptions& options, const char* what, const std::vector<Failed>& list) {
    for (std::size_t index = 0; index < std::min(list.size(), listed_max); ++index) {
        const auto& one = list[index];
        const auto number = one.message == 0 ? std::string{"not sent"} : std::format("message {}", one.message);
        print_error("{}: {}: '{}': {}\n", what, number, shown(one.text), to_text(one.error));
    }
    if (list.size() > listed_max) {
        print_error("{}: and {} more up to message {}{}\n", what, list.size() - listed_max, list.back().message,
                    options.pull.empty() ? "; use --json to list them all" : "");
    }
}

/// Prints what to do about messages that are not durable. Each hint is printed once.
void print_advice(const SendOptions& options, const Client& client, const Tally::Result& result) {
    const auto any_has = [&](Code code) {
        const auto has = [&](const Failed& one) { return one.error.code == code; };
        return std::ranges::any_of(result.refused, has) || std::ranges::any_of(result.unknown, has);
    };
    const auto advise = [](bool applies, std::string_view text) {
        if (applies) print_error("what to do: {}\n", text);
    };
    advise(any_has(Code::conflict), std::format("another process is pushing under client id '{}'. Run one at a "
                                                "time, or give each its own --id",
                                                client.client_id()));
    advise(
        any_has(Code::session_retired),
        std::format("the session of client id '{}' expired because it was idle for too long. Send the messages again",
                    client.client_id()));
    advise(any_has(Code::other_ledger), "check --nodes, and run anel status to see if your ring is up");
    advise(
        !result.lost.empty(),
        "check output.txt and resend the missing messages. anel read does not show text that has no sequence numbers");
    advise(result.lost.empty() && any_has(Code::other_history),
           "one node is missing acknowledged messages, and another did not respond: start the unresponsive node, "
           "remove it from --nodes, or wait for it with --timeout 30");
    advise(any_has(Code::too_many_sessions), "wait, or raise ANEL_SESSIONS on all nodes");
    advise(any_has(Code::no_ring) || any_has(Code::shutting_down),
           "anel status and anel doctor show why the nodes cannot form a ring");
    advise(any_has(Code::disk_full), "free some space on the data folder's disk; the ring resumes by itself");
    advise(any_has(Code::ledger_away), "check the servers in ANEL_LEDGER; the ring resumes by itself");
    advise(any_has(Code::wrong_name), "omit --id, or use one that the key allows; anel key list shows the allowed ids");
    advise(any_has(Code::busy),
           "the ring is overloaded, or your key has a rate limit; try again with a longer --timeout");
    advise(!result.unknown.empty(),
           options.idempotency_key
               ? "run the same command again; its idempotency key prevents duplicates"
               : "check output.txt for the messages whose outcome is unknown, and resend those that are missing");
}

}  // namespace

void print_stored(std::uint64_t messages, const std::string& position, double seconds) {
    const auto took = seconds < 100 ? std::format("{:.0f} ms", 1000 * seconds) : std::format("{:.0f} s", seconds);
    std::print("Stored {} ({}) in {}\n", plural(messages, "message"), position, took);
}

void print_send_json(const std::string& client_id, const Tally::Result& result, double seconds,
                     std::optional<std::uint64_t> last_line, std::uint64_t possible_losses) {
    const auto& sequence = result.last.sequence;
    nlohmann::json json{{"durable", result.durable},
                        {"already_stored", result.is_repeat},
                        {"last_sequence", sequence ? nlohmann::json(sequence->value) : nlohmann::json()},
                        {"last_line", last_line ? nlohmann::json(*last_line) : nlohmann::json()},
                        {"refused", failed_as_json(result.refused)},
                        {"unknown", failed_as_json(result.unknown)},
                        {"lost", lost_as_json(result.lost)},
                        {"possible_losses", possible_losses},
                        {"seconds", seconds}};
    add_exactly(json, "client", client_id);
    print_json_line(json);
}

int print_send_summary(const SendOptions& options, const Client& client, const Tally::Result& result, double seconds) {
    const auto& sequence = result.last.sequence;
    if (options.json) {
        print_send_json(client.client_id(), result, seconds);
    } else {
        if (!options.quiet && !options.sequences && result.durable > 0) {
            const auto number = sequence ? std::to_string(sequence->value) : "unknown";
            const auto position = (result.durable == 1 ? "sequence " : "last sequence ") + number;
            if (result.is_repeat)
                std::print("{} {} already stored ({})\n", plural(result.durable, "message"),
                           result.durable == 1 ? "was" : "were", position);
            else print_stored(result.durable, position, seconds);
        }
        print_list(options, "refused", result.refused);
        print_list(options, "outcome unknown", result.unknown);
        print_advice(options, client, result);
    }
    if (!result.unknown.empty() || !result.lost.empty()) return exit_send_unknown;
    return result.refused.empty() ? exit_success : exit_send_refused;
}

}  // namespace anel::command
