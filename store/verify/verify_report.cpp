#include <algorithm>
#include <array>
#include <format>

#include "common/text/plural.hpp"
#include "store/verify/verify.hpp"
#include "store/verify/verify_output.hpp"

namespace anel {

void VerifyReport::add(VerifyFinding finding) {
    auto* last = findings.empty() ? nullptr : &findings.back();
    const bool can_merge = last != nullptr && finding.file != 0 && last->file == finding.file &&
                           last->kind == finding.kind && last->is_fault == finding.is_fault;
    const bool has_bytes = finding.bytes.end != 0;
    if (!can_merge ||
        (has_bytes ? last->bytes.end != finding.bytes.begin : last->last_round.next() != finding.first_round)) {
        return findings.push_back(std::move(finding));
    }
    last->bytes.end = finding.bytes.end;
    if (last->first.value == 0) last->first = finding.first;
    if (last->first_round.value == 0) last->first_round = finding.first_round;
    last->last = std::max(last->last, finding.last);
    last->last_round = std::max(last->last_round, finding.last_round);
}

void VerifyReport::add_accepted_loss(const std::filesystem::path& data) {
    if (given_up == 0) return;
    add({.kind = FindingKind::accepted_loss,
         .is_fault = false,
         .text = plural(given_up, "message") + " cannot be read, because a loss was accepted",
         .hint = "if an older backup is intact, run " + heal_command(data)});
}

std::vector<ByteRange> VerifyReport::ranges(FindingKind kind) const {
    std::vector<ByteRange> all;
    for (const auto& finding : findings) {
        if (finding.kind == kind) all.push_back(finding.bytes);
    }
    return all;
}

std::string_view name_of(FindingKind kind) {
    constexpr std::array names{"ledger_copied", "output_replaced", "output_missing", "file_missing", "file_extra",
                               "file_expired",  "differs",         "changed",        "unchecked",    "lost",
                               "accepted_loss", "appended",        "trailing",       "discarded",    "index_differs",
                               "index_lost",    "word_index",      "sessions",       "incomplete",   "unreadable",
                               "unerased",      "damaged"};
    static_assert(names.size() == static_cast<std::size_t>(FindingKind::damaged) + 1);
    return names[static_cast<std::size_t>(kind)];
}

std::vector<std::string> describe(const VerifyReport& report) {
    constexpr std::size_t faults_max = 20;
    std::vector<std::string> lines;
    const auto add_line = [&lines](std::string line) { lines.push_back(std::move(line)); };
    if (report.difference) {
        for (const auto& finding : report.findings) {
            if (!finding.is_fault || report.difference->starts_with(finding.line())) continue;
            // Always show the error that stopped the verification, even though it comes last.
            if (lines.size() < faults_max || finding.kind == FindingKind::damaged) add_line(finding.line());
            else if (lines.size() == faults_max) add_line("... and more (use --json to list all)");
        }
        add_line(std::format("DIFFERS: {}", *report.difference));
        return lines;
    }
    add_line(std::format("ledger: {} decided, {}, {} of output", plural(report.last_round.value, "round"),
                         plural(report.last_sequence.value, "message"), plural(report.output_bytes, "byte")));
    if (report.rounds > 0) {
        add_line(std::format("journal: rounds {} to {} ({}) in {}; checksums, hashes and order verified",
                             report.first_round.value, report.last_round.value, plural(report.messages, "message"),
                             plural(report.segments, "segment")));
    } else {
        add_line(std::format("journal: no rounds in {}", plural(report.segments, "segment")));
    }
    if (report.checkpoint) {
        add_line(std::format("checkpoint: after round {}", report.checkpoint->value));
    }
    if (report.files > 1 || report.removed_files > 0) {
        add_line(std::format("output files: {}, the newest is output.txt", report.files));
    }
    if (report.archives > 0) {
        const auto slow = std::format(", {} without a seek table and slow to search", report.slow_archives);
        add_line(std::format("archives: {} of these files{}", report.archives, report.slow_archives > 0 ? slow : ""));
    }
    if (report.removed_files > 0) {
        add_line(std::format("removed: the {} oldest, with output from byte 0 to {}", report.removed_files,
                             report.removed_bytes));
    }
    add_line(std::format("compared byte for byte: output from byte {} to {}", report.exact_from, report.output_bytes));
    if (report.checked_from < report.exact_from) {
        add_line(
            std::format("verified by checksum: output from byte {} to {}", report.checked_from, report.exact_from));
    }
    if (report.removed_bytes < report.checked_from) {
        add_line(std::format("not covered: output from byte {} to {}", report.removed_bytes, report.checked_from));
    }
    if (report.adopted_bytes > 0) {
        add_line(
            std::format("adopted: {} from before this folder's journal began", plural(report.adopted_bytes, "byte")));
    }
    if (report.filler_lines > 0) {
        add_line(std::format("blank filler: {} ({}) left by power cuts", plural(report.filler_lines, "line"),
                             plural(report.filler_bytes, "byte")));
    }
    add_line("sessions: those in the journal are in order");
    if (report.last_round_pending) {
        add_line(std::format("round {} is decided but not yet in output.txt; the next token holder will write it",
                             report.last_round.value));
    }
    for (const auto& finding : report.findings) {
        using enum FindingKind;
        if (finding.kind == trailing || finding.kind == discarded || finding.kind == file_expired ||
            finding.kind == accepted_loss)
            add_line(finding.line());
    }
    if (report.folder_kind == FolderKind::backup) {
        add_line(report.is_of_replica
                     ? "backup: a node with ANEL_LEDGER can start directly on this folder; a standalone ring needs "
                       "anel restore"
                     : "backup: anel restore creates a data folder from it; anel repair --adopt converts it in place");
    }
    add_line(report.given_up == 0 ? "clean: output and ledger agree"
                                  : "output and ledger agree, apart from the accepted loss");
    return lines;
}

}  // namespace anel
