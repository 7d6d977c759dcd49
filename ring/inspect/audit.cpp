#include "ring/inspect/audit.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "ring/inspect/audit_index.hpp"
#include "ring/inspect/audit_output.hpp"
#include "ring/inspect/audit_sessions.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/disk/errors.hpp"
#include "ring/ledger/folder_notes.hpp"
#include "ring/reading/folder_reader.hpp"

namespace anel {
namespace {

/// One pass over the ledger. It ends at the first difference.
class Auditor {
public:
    Auditor(const LedgerView& view, Output& output, AuditScope scope, const Progress& progress)
        : scope_{scope}, progress_{progress}, view_{view}, output_{output} {}

    /// `fenced`: the ring has moved on meanwhile, so start again. Any other error is a difference.
    Result<void> run() {
        const auto& identity = view_.file.identity();
        report_.adopted_bytes = identity.adopted_bytes;
        if (scope_ != AuditScope::all_of_any_copy) ANEL_TRY(check_files(view_.folders, view_.file, output_.file()));
        const auto kept = ANEL_TRY(find_kept_journal(view_));
        checkpoint_ = ANEL_TRY(newest_checkpoint(view_.files, view_.folders, view_.id()));
        if (checkpoint_ ? checkpoint_->mark != kept.mark : kept.mark.has_value()) {
            const auto now = ANEL_TRY(view_.newest_mark());
            if (now == kept.mark) return checkpoint_is_damaged(view_.folders);
            return fenced("another checkpoint was made meanwhile");
        }
        if (checkpoint_) {
            report_.checkpoint = checkpoint_->mark.round;
        }
        ANEL_TRY(follow_output(kept.newest));
        if (kept.newest.value == 0) {
            report_.output_bytes = identity.base_offset;
            return {};
        }
        if (scope_ != AuditScope::journal) ANEL_TRY(check_series());
        ANEL_TRY(walk(kept));
        if (scope_ == AuditScope::journal || !kept.mark) return {};
        const auto damage = ANEL_TRY(check_index(view_, output_.file(), {1}, kept.mark->round));
        if (damage.empty()) return {};
        return modified_externally("{}: put it back, or {}", describe(damage.front()),
                                   remedy::repair(view_.folders.path));
    }
    [[nodiscard]] AuditReport& report() { return report_; }

private:
    Result<void> output_differs(std::string_view what) const {
        return modified_externally("{}: {}", what, remedy::repair(view_.folders.path));
    }

    /// The output may have moved to new files since it was opened.
    Result<void> follow_output(SegmentNumber newest) {
        if (newest.value == 0) return {};
        auto segment = ANEL_TRY(view_.open_segment(newest, Access::read));
        if (!segment) return fenced("the newest segment was trimmed meanwhile");
        return output_.file().open_up_to(segment->header().output);
    }

    Result<void> check_series() {
        auto series = ANEL_TRY(output_.check_series());
        report_.files = series.files;
        report_.archives = series.archives;
        report_.slow_archives = series.archives_without_table;
        report_.removed_files = series.removed_files;
        report_.removed_bytes = series.removed_bytes;
        const auto& fault = series.missing ? series.missing : series.longer;
        return fault ? modified_externally("{}", *fault) : Result<void>{};
    }

    Result<void> walk(const KeptJournal& kept) {
        kept_from_ = ANEL_TRY(output_.file().begin());
        SessionAudit sessions{kept.lowest.value == 1};
        JournalWalk segments{view_, kept.lowest};
        while (Segment* segment = ANEL_TRY(segments.next())) {
            if (segment->number() == kept.lowest) ANEL_TRY(check_older_text(*segment));
            ANEL_TRY(check_segment(*segment, segments.at_newest(), sessions));
        }
        report_.last_round = at_.round;
        report_.last_sequence = at_.sequence;
        report_.output_bytes = at_.output_end;
        report_.sessions = sessions.sessions();
        report_.counted_rounds = sessions.counted_rounds();
        auto size = ANEL_TRY(output_.file().size());
        report_.trailing_bytes = size > at_.output_end ? size - at_.output_end : 0;
        return {};
    }

    /// Checks the text that is older than the journal.
    Result<void> check_older_text(Segment& segment) {
        at_ = ANEL_TRY(segment.position_at(0));
        at_.output_end = segment.header().gap_begin;
        report_.exact_from = std::max(segment.header().gap_begin, kept_from_);
        const auto mark = checkpoint_ && scope_ != AuditScope::journal ? checkpoint_->mark : CheckpointMark{};
        report_.block_bytes_end = mark.output_end;
        auto blocks = ANEL_TRY(output_.check_blocks(view_.files, view_.folders, mark, {}, progress_));
        report_.faults = std::move(blocks.faults);
        if (blocks.sums_end) {
            return modified_externally(
                ".anel/blocks was removed or shortened: it has no checksums for the output from byte {} on: put it "
                "back, or {}",
                *blocks.sums_end, remedy_for(view_.folders, remedy::adopt(view_.folders.path)));
        }
        if (!report_.faults.empty()) {
            return output_differs(fmt::format("the output differs somewhere in bytes {} to {} (checksum of the MiB)",
                                              report_.faults[0].begin, report_.faults[0].end));
        }
        return {};
    }

    [[nodiscard]] bool continues(const SegmentHeader& header) const {
        return header.base_round == at_.round.value && header.base_sequence == at_.sequence.value &&
               header.base_hash == at_.hash && header.gap_begin == at_.output_end &&
               header.base_offset >= header.gap_begin;
    }

    Result<void> check_segment(Segment& segment, bool newest, SessionAudit& sessions) {
        ++report_.segments;
        const auto& header = segment.header();
        const std::string name = fmt::format(".anel/journal/{}", header.number);
        if (!continues(header)) return modified_externally("{} does not continue the segment before it", name);
        auto slots = ANEL_TRY(segment.slots());
        // The text of these rounds may be in a new file that got its name only after the audit began.
        if (slots > 0) ANEL_TRY(output_.file().open_up_to(header.output));
        ANEL_TRY(check_filler(header, newest && slots == 0));
        at_ = ANEL_TRY(segment.position_at(0));
        ahead_.forget();
        ANEL_TRY(compare_checkpoint(sessions));
        for (std::uint64_t slot = 1; slot <= slots; ++slot) {
            auto record = ANEL_TRY(segment.next(ahead_));
            ANEL_TRY(check_round(segment, record, sessions, newest && slot == slots));
            at_ = position_after(record.header, at_);
            ANEL_TRY(compare_checkpoint(sessions));
        }
        return {};
    }

    Result<void> check_round(const Segment& segment, const Record& record, SessionAudit& sessions, bool last) {
        const auto& header = record.header;
        ++report_.rounds;
        report_.messages += header.count;
        if (report_.first_round.value == 0) {
            report_.first_round = {header.round};
        }
        if (const auto fault = sessions.take({header.round}, {header.first}, header.count, record.changes)) {
            return modified_externally("round {}: {}", header.round, *fault);
        }
        if (header.output_offset < kept_from_) return {};
        auto found = ANEL_TRY(output_.difference(record.text, header.output_offset));
        // The last round may have been decided just now. Its text gets 200 ms to appear.
        for (int attempt = 0; found && last && attempt < 20; ++attempt) {
            env().sleep(std::chrono::milliseconds{10});
            found = ANEL_TRY(output_.difference(record.text, header.output_offset));
        }
        if (!found) return {};
        // A holder that is paused or dead leaves a part of the text. Only a power cut may leave other bytes.
        if (last &&
            (segment.from_earlier_boot() || !ANEL_TRY(output_.contradicts(record.text, header.output_offset)))) {
            report_.last_round_pending = true;
            return {};
        }
        return output_differs(
            fmt::format("byte {} of the output is not what round {} wrote there", found->begin, header.round));
    }

    Result<void> check_filler(const SegmentHeader& header, bool perhaps_unwritten) {
        if (header.gap_begin == header.base_offset || header.gap_begin < kept_from_) return {};
        ++report_.filler_lines;
        report_.filler_bytes += header.base_offset - header.gap_begin;
        const auto compare = [&](std::string_view part, std::uint64_t offset) -> Result<void> {
            const auto found = ANEL_TRY(output_.difference(part, offset));
            if (found && !perhaps_unwritten) {
                return output_differs(fmt::format("byte {} of the output should be blank (gap before segment {})",
                                                  found->begin, header.number));
            }
            return {};
        };
        return for_each_filler(header.gap_begin, header.base_offset, compare);
    }

    Result<void> compare_checkpoint(SessionAudit& sessions) {
        if (!checkpoint_ || checkpoint_->mark.round != at_.round || compared_) return {};
        compared_ = true;
        const auto& mark = checkpoint_->mark;
        if (mark.hash != at_.hash || mark.sequence != at_.sequence) {
            return modified_externally("checkpoint {} does not agree with the journal", mark.round.value);
        }
        if (const auto fault = sessions.compare(checkpoint_->snapshot)) return modified_externally("{}", *fault);
        return {};
    }

    AuditScope scope_;
    const Progress& progress_;
    LedgerView view_;
    OutputAudit output_;
    AuditReport report_;
    std::optional<Checkpoint> checkpoint_;
    bool compared_ = false;
    Position at_;
    std::uint64_t kept_from_ = 0;  ///< the output before this offset was removed
    ReadAhead ahead_;
};

/// Reads all messages as any reader would, and notes those that are damaged.
void read_messages(const std::filesystem::path& folder, AuditReport& report, const Progress& progress) {
    constexpr std::size_t lines_max = 20;
    constexpr std::size_t portion_bytes = 256 * 1024;
    FolderReader reader{folder};
    const auto extent = reader.find({});
    if (!extent && !report.difference) report.difference = extent.error().text;
    if (!extent) return;
    const std::uint64_t before = extent->oldest.value - 1;
    for (Cursor cursor{.sequence = {before}}; cursor.sequence < extent->end && report.unreadable.size() < lines_max;) {
        progress("reading", cursor.sequence.value - before, extent->end.value - before);
        const auto portion = reader.read(cursor, portion_bytes);
        if (!portion && portion.error().fault != ReadFault::removed) report.unreadable.push_back(portion.error().text);
        if (!portion && portion.error().resume <= cursor.sequence.next()) break;
        cursor = portion ? portion->next : Cursor{.sequence = {portion.error().resume.value - 1}};
    }
    if (!report.difference && !report.unreadable.empty()) report.difference = report.unreadable.front();
}

}  // namespace

Result<AuditReport> audit(const std::filesystem::path& folder, AuditScope scope, const Progress& progress) {
    FileSystem files;
    auto opened = open_to_look(files, folder);
    if (!opened && opened.error().code == ErrorCode::folder_unusable) return forward_error(opened);
    if (!opened) {
        AuditReport report;
        report.difference = std::move(opened.error().text);
        return report;
    }
    return audit(files, *opened, scope, progress);
}

Result<AuditReport> audit(FileSystem& files, OpenedLedger& opened, AuditScope scope, const Progress& progress) {
    constexpr int attempts = 20;
    for (int attempt = 0; attempt < attempts; ++attempt) {
        Auditor auditor{opened.view(files), opened.output, scope, progress};
        auto result = auditor.run();
        if (!result && result.error().code == ErrorCode::fenced) continue;
        if (!result) {
            auditor.report().difference = result.error().text;
        }
        if (scope != AuditScope::journal) read_messages(opened.folders.path, auditor.report(), progress);
        return std::move(auditor.report());
    }
    return failure(ErrorCode::io_failed, "the journal changes faster than it can be read; try again");
}

}  // namespace anel
