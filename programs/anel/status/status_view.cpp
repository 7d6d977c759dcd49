#include "programs/anel/status/status_view.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <set>

#include "common/text/concat.hpp"
#include "common/text/plural.hpp"
#include "ring/core/ledger.hpp"
#include "ring/core/version.hpp"
#include "store/read/reader_names.hpp"

namespace anel::command {

namespace {

/// Returns whether the node described by `other` is missing from the member list in `status`. Members are compared by
/// incarnation, because two separate rings can have the same node ids and epochs.
bool excludes_node(const ReportedStatus& status, const ReportedStatus& other) {
    return status.is_operational() && !status.incarnations.empty() &&
           std::ranges::count(status.incarnations, other.incarnation) == 0;
}

std::string difference_of(const NodeAnswer& one, const NodeAnswer& other) {
    if (!one.status || !other.status) return {};
    const auto& ledger = one.status->ledger;
    if (other.status->ledger != ledger) {
        return std::format(
            "two rings: {} has ledger {} in {}, and {} has ledger {} in {}. Remove the address that is not part of "
            "your ring, or correct that node's ANEL_DATA or ANEL_LEDGER\n",
            one.address, ledger, one.status->data, other.address, other.status->ledger, other.status->data);
    }
    // Report two rings only if neither node lists the other as a member. If just one does, a join is in progress.
    if (!excludes_node(*one.status, *other.status) || !excludes_node(*other.status, *one.status)) return {};
    if (one.status->folder_round) {  // a replicated ledger
        return std::format(
            "two rings: {} and {} have not found each other. If this persists, check the network between them, "
            "that they use the same NATS cluster, and that each server has a route to every other one\n",
            one.address, other.address);
    }
    return std::format(
        "two rings: {} and {} both write ledger {} independently. If this persists, one ring is running on a copy of "
        "the data folder. Stop its nodes, but keep its folder, which may contain messages that exist nowhere else\n",
        one.address, other.address, ledger);
}

bool are_far_apart(std::int64_t one_s, std::int64_t other_s) {
    return std::abs(one_s - other_s) > clock_wrong_from_us / 1'000'000;
}

/// Returns an empty string if the node's clock agrees with ours.
std::string clock_warning(const NodeAnswer& answer) {
    if (!are_far_apart(answer.clock_ahead_s, 0)) return {};
    const auto minutes = (std::abs(answer.clock_ahead_s) + 30) / 60;
    const auto far = minutes < 120       ? std::format("{} minutes", minutes)
                     : minutes < 48 * 60 ? std::format("{} hours", (minutes + 30) / 60)
                                         : std::format("{} days", (minutes + 12 * 60) / (24 * 60));
    return std::format(
        "its clock is {} {} this machine's, which affects message timestamps; check both clocks (timedatectl)", far,
        answer.clock_ahead_s > 0 ? "ahead of" : "behind");
}

}  // namespace

bool accepts_pushes(const NodeAnswer& answer) { return answer.status && answer.status->taking_pushes; }

bool is_serving(const NodeAnswer& answer) { return accepts_pushes(answer) && answer.status->is_operational(); }

std::string two_rings_of(const std::vector<NodeAnswer>& answers) {
    for (auto one = answers.begin(); one != answers.end(); ++one) {
        for (auto other = one + 1; other != answers.end(); ++other) {
            if (auto difference = difference_of(*one, *other); !difference.empty()) return difference;
        }
    }
    return {};
}

Health health_of(const std::vector<NodeAnswer>& answers) {
    bool answered = false;
    bool ring = false;
    bool complete = two_rings_of(answers).empty();
    for (const auto& answer : answers) {
        if (!is_serving(answer)) complete = false;
        if (!answer.status) continue;
        answered = true;
        if (answer.status->is_operational()) ring = true;
        if (answer.status->misses_nodes()) complete = false;
        if (!answer.status->warnings.empty()) complete = false;
        // Compare the nodes' clocks with each other rather than with ours, because ours may be the wrong one.
        for (const auto& other : answers) {
            if (other.status && are_far_apart(answer.clock_ahead_s, other.clock_ahead_s)) complete = false;
        }
    }
    if (!answered) return Health::no_answer;
    if (!ring) return Health::no_ring;
    return complete ? Health::healthy : Health::degraded;
}

int exit_code_of(Health health) {
    switch (health) {
        case Health::healthy: return 0;
        case Health::degraded: return 1;
        case Health::no_ring: return 3;
        case Health::no_answer: return 4;
    }
    return 4;
}

std::string name_of(Health health) {
    switch (health) {
        case Health::healthy: return "healthy";
        case Health::degraded: return "degraded";
        case Health::no_ring: return "no ring";
        case Health::no_answer: return "no node answered";
    }
    return {};
}

std::vector<std::string> warning_lines(const std::vector<NodeAnswer>& answers) {
    std::set<std::string> reported;
    std::vector<std::string> lines;
    for (const auto& answer : answers) {
        if (!answer.status) continue;
        if (answer.status->is_operational() && answer.status->misses_nodes()) {
            const auto line = std::format("warning: the ring has {} of {} nodes; run anel doctor to find out why",
                                          answer.status->members.size(), answer.status->nodes_expected);
            if (reported.insert(line).second) lines.push_back(line);
        }
        for (const auto& line : answer.status->warnings) {
            if (reported.insert(line).second) lines.push_back(std::format("warning: {}: {}", answer.address, line));
        }
        if (const auto line = clock_warning(answer); !line.empty()) {
            lines.push_back(std::format("warning: {}: {}", answer.address, line));
        }
    }
    return lines;
}

std::string versions_of(const std::vector<NodeAnswer>& answers) {
    std::map<std::string, std::vector<std::string>> builds{{version_text(), {"this program"}}};
    for (const auto& answer : answers) {
        const auto& status = answer.status;
        if (!status || status->version.empty()) continue;
        builds[version_text(status->version, status->commit)].push_back(std::format("node {}", status->node));
    }
    if (builds.size() == 1) return {};
    std::vector<std::string> parts;
    for (const auto& [build, users] : builds) parts.push_back(std::format("{}: {}", build, join(users, ", ")));
    return join(parts, "; ");
}

/// Returns a single line if all nodes have the same settings. In a multi-machine ring, the settings can differ between
/// folders.
static std::vector<std::string> settings_lines(const std::vector<NodeAnswer>& answers) {
    std::set<std::string> summaries;
    std::vector<std::string> lines;
    for (const auto& answer : answers) {
        const auto summary = answer.status.and_then(&ReportedStatus::settings_summary);
        if (!summary) continue;
        summaries.insert(*summary);
        lines.push_back(std::format("output at {}: {}", answer.address, *summary));
    }
    return summaries.size() == 1 ? std::vector{"output: " + *summaries.begin()} : lines;
}

/// Returns an empty string if no node has answered.
static std::string mode_line(const std::vector<NodeAnswer>& answers) {
    std::vector<std::string> strict;
    std::vector<std::string> fast;
    std::string mode;
    for (const auto& answer : answers) {
        if (!answer.status) continue;
        const auto& status = *answer.status;
        if (mode.empty() || status.is_operational()) mode = status.mode;
        (status.configured_mode == "fast" ? fast : strict).push_back(std::to_string(status.node));
    }
    if (mode.empty()) return "";
    if (mode == "fast" || fast.empty()) return "mode: " + mode;
    if (strict.empty()) strict.emplace_back("another node");
    return std::format(
        "mode: strict, because the settings differ (strict: {}; fast: {}); fast mode needs ANEL_MODE=fast on every "
        "node",
        join(strict, ","), join(fast, ","));
}

using SecondsField = std::optional<std::int64_t> ReportedStatus::*;

/// Returns the smallest value that any node reports for this field.
static std::optional<std::int64_t> smallest_of(const std::vector<NodeAnswer>& answers, SecondsField field) {
    std::optional<std::int64_t> smallest;
    for (const auto& answer : answers) {
        const auto value = answer.status ? *answer.status.*field : std::nullopt;
        if (value) smallest = std::min(*value, smallest.value_or(*value));
    }
    return smallest;
}

static std::string rounded_age(std::int64_t age_seconds) {
    for (const auto& [seconds, unit] : {std::pair{86'400, "days"}, {3'600, "h"}, {60, "min"}}) {
        if (age_seconds >= 2 * seconds) return std::format("{} {}", age_seconds / seconds, unit);
    }
    return std::format("{} s", age_seconds);
}

/// Describes the most recent backup or upload across all nodes. Returns an empty string if there is none.
static std::string age_line(const std::vector<NodeAnswer>& answers, std::string_view what, SecondsField age) {
    constexpr auto never_seconds = std::int64_t{50} * 365 * 86'400;  // the recorded time is 0
    const auto newest = smallest_of(answers, age);
    if (!newest) return {};
    return std::format("last {}: {}", what, *newest > never_seconds ? "never" : rounded_age(*newest) + " ago");
}

/// Lists the named readers once per data folder. In a multi-machine ring, each node has its own readers.
static std::vector<std::string> reader_lines(const std::vector<NodeAnswer>& answers) {
    std::set<std::string> reported;
    std::vector<std::string> lines;
    for (const auto& answer : answers) {
        if (!answer.status) continue;
        const auto where = answer.status->is_replicated() ? " at " + answer.address : std::string{};
        for (const auto& reader : answer.status->readers) {
            const auto who = reader.name + where;
            if (!reported.insert(who).second) continue;
            lines.push_back(std::format("reader {}{}: {} behind, after sequence {}", who,
                                        reader.backup ? ", the backup in " + *reader.backup : "",
                                        plural(reader.behind, "message"), reader.sequence));
        }
    }
    return lines;
}

/// Anyone who can write to the data folder can forge these lines, so they are no evidence.
static std::vector<std::string> protection_lines(const std::vector<NodeAnswer>& answers) {
    std::vector<const ReportedStatus*> nodes;
    for (const auto& answer : answers) {
        if (answer.status) nodes.push_back(&*answer.status);
    }
    if (nodes.empty()) return {};
    const auto is_recent = [&](SecondsField age) { return smallest_of(answers, age).value_or(INT64_MAX) < 8 * 86'400; };
    bool has_hold = false;
    bool has_signer = false;
    for (const auto* node : nodes) {
        for (const auto& reader : node->readers) {
            has_hold = has_hold || reader.backup;
            // A node warns of a signer that stays behind.
            has_signer = has_signer || (reader.name.starts_with(signer_name_prefix) &&
                                        (reader.behind == 0 || node->warnings.empty()));
        }
    }
    const bool has_backup = has_hold && is_recent(&ReportedStatus::backup_age_seconds);
    std::vector<std::string> present;
    std::vector<std::string> missing;
    const auto add = [&](const std::string& what, bool has) {
        has ? present.push_back(what) : missing.push_back("no " + what);
    };
    add("client keys", std::ranges::all_of(nodes, &ReportedStatus::keys_needed));
    add("backup", has_backup);
    add("signer", has_signer);
    const bool needs_setup = !missing.empty();
    add("weekly audit", has_backup && is_recent(&ReportedStatus::audit_age_seconds));
    add("off-site copy", has_backup && is_recent(&ReportedStatus::upload_age_seconds));
    std::vector<std::string> lines;
    if (!present.empty()) lines.push_back("protected: " + join(present, ", "));
    if (!missing.empty())
        lines.push_back("not protected: " + join(missing, ", ") + (needs_setup ? "; see anel setup --help" : ""));
    return lines;
}

std::set<std::string> risks_of(const std::vector<NodeAnswer>& answers) {
    std::set<std::string> warnings;
    for (const auto& answer : answers) {
        if (!answer.status) continue;
        if (answer.status->open_to_network)
            warnings.insert(
                "anyone on the network can write, because ANEL_ALLOW_ANONYMOUS is on; create a key with anel key new");
        if (const auto& risk = answer.status->power_cut_risk) warnings.insert(*risk);
    }
    return warnings;
}

std::vector<std::string> table_of(const std::vector<NodeAnswer>& answers) {
    constexpr std::string_view row = "{:<{}}{:>4}  {:<12}{:<8}{:>6}  {:<11}{:>11}  {:<7}{:>8}";
    std::size_t width = 8;
    for (const auto& answer : answers) width = std::max(width, answer.address.size() + 1);
    std::vector lines{std::format(row, "ADDRESS", width, "NODE", "STATE", "PUSHES", "EPOCH", "MEMBERS", "SEQUENCE",
                                  "HOLDER", "PENDING")};
    for (const auto& answer : answers) {
        if (!answer.status) {
            lines.push_back(std::format("{:<{}}{:>4}  {}", answer.address, width, "-", answer.problem));
            continue;
        }
        const auto& status = *answer.status;
        const auto yes_or_no = [](bool value) { return value ? "yes" : "no"; };
        const auto members = status.members.empty() ? "-" : join(status.members, ",");
        lines.push_back(std::format(row, answer.address, width, status.node, status.state,
                                    yes_or_no(status.taking_pushes), status.epoch, members, status.sequence,
                                    status.holder && status.parked ? "parked" : yes_or_no(status.holder),
                                    status.pending_messages));
        if (status.refuses_because) lines.back() += "  " + *status.refuses_because;
    }
    if (const auto versions = versions_of(answers); !versions.empty()) lines.push_back("versions: " + versions);
    if (auto line = mode_line(answers); !line.empty()) lines.push_back(std::move(line));
    for (auto& line : settings_lines(answers)) lines.push_back(std::move(line));
    for (const auto& [what, age] : {std::pair{"backup", &ReportedStatus::backup_age_seconds},
                                    {"clean audit", &ReportedStatus::audit_age_seconds},
                                    {"upload", &ReportedStatus::upload_age_seconds}}) {
        if (auto line = age_line(answers, what, age); !line.empty()) lines.push_back(std::move(line));
    }
    if (const auto window = smallest_of(answers, &ReportedStatus::idempotency_window_seconds))
        lines.push_back("idempotency keys: those of the last " + rounded_age(*window) + " are remembered");
    for (auto& line : reader_lines(answers)) lines.push_back(std::move(line));
    lines.append_range(protection_lines(answers));
    for (auto& line : warning_lines(answers)) lines.push_back(std::move(line));
    return lines;
}

}  // namespace anel::command
