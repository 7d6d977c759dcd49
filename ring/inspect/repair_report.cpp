#include <fmt/format.h>

#include "ring/inspect/repair.hpp"
#include "ring/ledger/disk/errors.hpp"
#include "ring/ledger/folder_notes.hpp"

namespace anel {
namespace {

using Lines = std::vector<std::string>;

void say_ranges(Lines& lines, const char* what, const std::vector<ByteRange>& ranges) {
    for (const auto& range : ranges) {
        lines.push_back(fmt::format("{}: the output from byte {} to {} ({} bytes)", what, range.begin, range.end,
                                    range.end - range.begin));
    }
}

void say_files(const RepairReport& report, Lines& lines) {
    if (report.ledger_copied) {
        lines.push_back("restored: .anel is a copy, not the one that was made here");
    }
    if (report.output_missing) {
        lines.push_back("missing: output.txt");
    } else if (report.output_replaced) {
        lines.push_back("restored: output.txt is not the ledger's own file");
    }
    for (const auto& name : report.archives_put_aside) {
        lines.push_back(fmt::format("unpacked: a damaged archive; it is kept as {}, which may be removed", name));
    }
    if (report.sums_lost_from) {
        lines.push_back(
            fmt::format("missing: checksums (.anel/blocks) of the output from byte {} on", *report.sums_lost_from));
    }
}

void say_after(const ByteRange& after, const RepairReport& report, Lines& lines) {
    if (report.appended_at) {
        say_ranges(lines, "after the last round, and not the ring's", {after});
    } else if (report.restored()) {
        say_ranges(lines, "after the last round, kept: clients may send the acked parts of it again", {after});
    } else {
        say_ranges(lines, "after the last round, never acked: it becomes blanks", {after});
    }
}

std::string ending(const RepairReport& report, const RepairOptions& options) {
    if (!report.adopted && report.needs_adoption()) {
        if (report.is_bound_to_log) {
            return fmt::format(
                "CANNOT be restored here, and the folder belongs to a ring on several machines. If its node refuses "
                "it, {}",
                start_on_backup);
        }
        const std::string accept = fmt::format("anel repair --adopt {}", options.folder.string());
        if (report.appended_at) {
            return fmt::format(
                "somebody else wrote after the last round, and the ring does not write over it: {}; or keep it there: "
                "{}",
                remedy::cut_off(options.folder, *report.appended_at), accept);
        }
        return fmt::format(
            "CANNOT be restored from the journal, which begins at byte {}: put the old bytes back, or accept the file "
            "as it is: {}",
            report.journal_from, accept);
    }
    if (report.first_ledger) {
        return fmt::format("{}adopted: a new ledger with output format {} begins after that text",
                           options.dry_run ? "would be " : "", name_of(*report.first_ledger));
    }
    if (report.adopted) {
        const std::string after =
            fmt::format("after round {}, sequence {}", report.last_round.value, report.last_sequence.value);
        if (options.dry_run) return fmt::format("would be adopted: a new ledger would continue {}", after);
        return fmt::format("adopted: a new ledger continues {}; the old one is in {}, which may be removed", after,
                           (options.folder / *report.old_ledger).string());
    }
    if (!report.needs_rewrite()) return "nothing to do";
    return options.dry_run ? "can be repaired" : "repaired";
}

}  // namespace

std::vector<std::string> describe(const RepairReport& report, const RepairOptions& options) {
    Lines lines;
    const bool adopted = options.mode == RepairMode::adopt;
    const bool wrote = !options.dry_run && (adopted || report.may_rewrite());
    say_files(report, lines);
    say_ranges(lines, wrote ? "rewritten from the journal" : "the journal has", report.rewritten);
    say_ranges(lines,
               !adopted          ? "lost, older than the journal"
               : options.dry_run ? "lost, would become blanks"
                                 : "lost, blanks from now on",
               report.lost);
    say_ranges(lines, adopted ? "changed, accepted as it is" : "changed, older than the journal (checksum of the MiB)",
               report.changed);
    say_ranges(lines, adopted ? "accepted unchecked" : "cannot be checked any more", report.unchecked);
    for (const auto& damage : report.index_rewritten) {
        lines.push_back(
            fmt::format("{}: {}", wrote ? "rewritten from the journal" : "the journal has", describe(damage)));
    }
    for (const auto& damage : report.index_lost) {
        lines.push_back(fmt::format("{}: {}",
                                    adopted ? "accepted, so readers cannot get these rounds" : "older than the journal",
                                    describe(damage)));
    }
    if (report.after) say_after(*report.after, report, lines);
    lines.push_back(ending(report, options));
    return lines;
}

}  // namespace anel
