#include "ring/inspect/repair.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "common/reading/cursor.hpp"
#include "ring/core/sessions.hpp"
#include "ring/inspect/audit_output.hpp"
#include "ring/inspect/new_ledger.hpp"
#include "ring/inspect/unpack_archives.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/disk/errors.hpp"
#include "ring/ledger/disk/folder_lock.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/folder_notes.hpp"

namespace anel {
namespace {

/// One run of a repair. It checks everything first, and only then writes.
class Repairer {
public:
    /// @param output  none: it is missing
    Repairer(const RepairOptions& options, const LedgerView& view, std::optional<Output>& output)
        : options_{options}, view_{view}, output_{output} {
        if (output_) audit_.emplace(*output_);
    }

    Result<RepairReport> run() {
        ANEL_TRY(check_files());
        ANEL_TRY(check_journal());
        ANEL_TRY(check_older_text());
        ANEL_TRY(check_entries());
        const bool is_moved = ANEL_TRY(has_note(view_.folders, FolderNote::moved));
        report_.adopted = options_.mode == RepairMode::adopt && (report_.needs_adoption() || is_moved);
        if (options_.dry_run) return std::move(report_);
        if (report_.adopted) {
            ANEL_TRY(adopt());
        } else if (report_.may_rewrite() && report_.needs_rewrite()) {
            ANEL_TRY(unpack({}));
            ANEL_TRY(write_journal());
            if (!report_.index_rewritten.empty()) ANEL_TRY(end_.index.write(view_.files, view_.folders));
        }
        return std::move(report_);
    }

private:
    Result<void> check_files() {
        const auto& identity = view_.file.identity();
        report_.ledger_copied = !same_file(view_.file.present(), identity.file);
        report_.output_missing = !output_;
        if (!output_) return {};
        ANEL_TRY(follow_output());
        report_.output_replaced = !same_file(output_->identity(), output_of(identity, output_->newest()));
        size_ = ANEL_TRY(output_->size());
        kept_from_ = ANEL_TRY(output_->begin());
        report_.gap = ANEL_TRY(audit_->check_series()).missing;
        return {};
    }

    /// A segment may name a new file that does not have output.txt's name yet.
    Result<void> follow_output() {
        const auto kept = ANEL_TRY(find_kept_journal(view_));
        if (kept.newest.value == 0) return {};
        const auto newest = ANEL_TRY(view_.open_segment(kept.newest, Access::read));
        if (!newest) return missing_segment(view_.folders, kept.newest);
        const auto& file = newest->header().output;
        // After a restart of the machine the previous file may be torn. The ring writes it again and names the new one.
        const bool torn = newest->from_earlier_boot() && options_.mode != RepairMode::adopt;
        return options_.dry_run || torn ? output_->open_up_to(file) : output_->rename_next(file);
    }

    Result<void> check_journal() {
        kept_ = ANEL_TRY(find_kept_journal(view_));
        const auto checkpoint = ANEL_TRY(newest_checkpoint(view_.files, view_.folders, view_.id()));
        end_.segment = kept_.newest;
        end_.at.output_end = view_.file.identity().adopted_bytes;
        report_.journal_from = end_.at.output_end;
        if (checkpoint) {
            sessions_.reset(checkpoint->snapshot);
            sessions_from_ = checkpoint->mark.round;
        }
        ANEL_TRY(walk());
        if (kept_.mark && end_.at.round < kept_.mark->round) {
            return ledger_damaged(
                "the journal ends with round {}, and a checkpoint has round {}: the files in {}/.anel are from "
                "different times: {}",
                end_.at.round.value, kept_.mark->round.value, view_.folders.path.string(), remedy::good_copy);
        }
        // A single round may have been edited. But if several rounds differ and none matches, overwrite nothing.
        if (!recognised_ && unrecognised_rounds_ > 1) {
            return modified_externally(
                "{}/output.txt has other text where the journal's rounds belong: something was inserted or removed "
                "before byte {}, or the file and .anel are from different times: put the right file back, or begin a "
                "new ledger (OPERATIONS.md, section 7)",
                view_.folders.path.string(), report_.journal_from);
        }
        report_.output_end = end_.at.output_end;
        report_.last_round = end_.at.round;
        report_.last_sequence = end_.at.sequence;
        if (size_ <= report_.output_end) return {};
        report_.after = ByteRange{report_.output_end, size_};
        if (!torn_by_restart_ && !report_.restored()) {
            report_.appended_at = report_.output_end - output_->newest().base;
        }
        return {};
    }

    /// Calls put() for all text of the journal. This runs twice: first to compare, then to write.
    Result<void> walk() {
        if (kept_.newest.value == 0) return {};
        JournalWalk walk{view_, kept_.lowest};
        while (Segment* segment = ANEL_TRY(walk.next())) {
            if (segment->number() == kept_.lowest) {
                report_.journal_from = overlay_.begin = segment->header().gap_begin;
                journal_from_ = segment->base_round().next();
                // The time may have gone back before here. To assume so only costs a search by time one more step.
                if (!writing_) end_.entry.rising_from = journal_from_;
                if (segment->base_round() > sessions_from_) return checkpoint_is_damaged(view_.folders);
            }
            ANEL_TRY(walk_segment(*segment));
        }
        return {};
    }

    Result<void> walk_segment(Segment& segment) {
        const auto& header = segment.header();
        ANEL_TRY(for_each_filler(header.gap_begin, header.base_offset,
                                 [this](std::string_view part, std::uint64_t at) { return put(part, at); }));
        const auto slots = ANEL_TRY(segment.slots());
        ahead_.forget();
        std::uint64_t counted = 0;
        for (; counted < slots; ++counted) {
            const auto record = ANEL_TRY(segment.next(ahead_));
            if (!ANEL_TRY(counts(segment, counted + 1, record))) break;
            if (!writing_ && Round{record.header.round} > sessions_from_) {
                for (const auto& change : record.changes) sessions_.change(change);
                sessions_.forget_ended();
            }
            if (!writing_) {
                end_.entry = index_entry(record.header, end_.entry);
                end_.index.add(header.output, end_.entry);
            }
            ANEL_TRY(recognise(record.text, record.header.output_offset));
            ANEL_TRY(put(record.text, record.header.output_offset));
        }
        end_.at = ANEL_TRY(segment.position_at(counted));
        end_.epoch = segment.epoch();
        torn_by_restart_ = segment.from_earlier_boot();
        return {};
    }

    /// Whether a record counts. After a reboot there may be a last record that nobody decided. If a restored output.txt
    /// has other text in its place, it does not count.
    Result<bool> counts(Segment& segment, std::uint64_t slot, const Record& record) {
        if (writing_) return Round{record.header.round} <= report_.last_round;
        const bool certain = !segment.from_earlier_boot() || segment.final_slots() || slot <= segment.decided();
        if (!report_.restored() || certain || size_ <= record.header.output_offset) return true;
        return !ANEL_TRY(audit_->difference(record.text, record.header.output_offset));
    }

    /// Uses a round to find out whether output.txt belongs to this ledger, and is not shifted or from another time.
    Result<void> recognise(std::string_view text, std::uint64_t offset) {
        if (writing_ || recognised_ || !output_ || text.empty() || offset < kept_from_ || offset + text.size() > size_)
            return {};
        recognised_ = !ANEL_TRY(audit_->contradicts(text, offset));
        unrecognised_rounds_ += recognised_ ? 0 : 1;
        return {};
    }

    /// Compares the text of a decided round with output.txt, or writes it there.
    Result<void> put(std::string_view text, std::uint64_t offset) {
        overlay_.extend(as_bytes(text), offset);
        if (offset < kept_from_) return {};
        // An adoption writes all text again: if an earlier write-back failed, the text may be only in the page cache.
        if (writing_ && report_.adopted) return output_->write(text, offset);
        const auto found = audit_ ? ANEL_TRY(audit_->difference(text, offset))
                                  : std::optional{ByteRange{offset, offset + text.size()}};
        if (!found || found->begin == found->end) return {};
        const auto [begin, end] = *found;
        if (writing_) return output_->write(text.substr(begin - offset, end - begin), begin);
        add_range(report_.rewritten, {begin, end});
        return {};
    }

    /// Compares text that is older than the journal with its checksums. If it differs, it cannot be restored.
    Result<void> check_older_text() {
        if (!audit_) {
            auto series = ANEL_TRY(read_series(view_.files, view_.folders.anel.get()));
            if (const auto begin = series.back().base; begin < report_.journal_from) {
                add_range(report_.lost, {begin, report_.journal_from});
            }
            return {};
        }
        const auto mark = kept_.mark.value_or(CheckpointMark{});
        const auto blocks =
            ANEL_TRY(audit_->check_blocks(view_.files, view_.folders, mark, overlay_, options_.progress));
        report_.sums_lost_from = blocks.sums_end;
        for (const auto& fault : blocks.faults) {
            report_damage(fault.begin, std::min(fault.end, report_.journal_from));
        }
        report_damage(std::max(size_, mark.output_end), report_.journal_from);
        return {};
    }

    Result<void> check_entries() {
        if (!output_ || !kept_.mark) return {};
        report_.index_lost = ANEL_TRY(check_index(view_, *output_, {1}, {journal_from_.value - 1}));
        report_.index_rewritten = ANEL_TRY(check_index(view_, *output_, journal_from_, kept_.mark->round));
        return {};
    }

    /// Reports bytes that cannot be restored, if the range has any. Those that still exist have changed or cannot be
    /// checked; the rest are lost.
    void report_damage(std::uint64_t from, std::uint64_t to) {
        for (const auto& file : output_->series()) {
            const std::uint64_t begin = std::max({from, file.base, kept_from_});
            const std::uint64_t end = std::min(to, output_->end_of(file.number));
            if (begin >= end) continue;
            const auto size = output_->size_of(file);
            if (size && !*size) continue;  // it was removed meanwhile
            const std::uint64_t there = std::clamp(size ? file.base + **size : begin, begin, end);
            // The checksum of a MiB proves nothing if the MiB was cut short.
            const std::uint64_t whole = there < end ? there / block_bytes * block_bytes : there;
            const std::uint64_t checked =
                std::clamp(std::min(whole, report_.sums_lost_from.value_or(whole)), begin, there);
            if (begin < checked) add_range(report_.changed, {begin, checked});
            if (checked < there) add_range(report_.unchecked, {checked, there});
            if (there < end) add_range(report_.lost, {there, end});
        }
    }

    Result<void> unpack(const std::vector<ByteRange>& in_doubt) {
        report_.archives_put_aside =
            ANEL_TRY(unpack_archives(view_.files, view_.folders, *output_, report_.rewritten, in_doubt));
        return {};
    }

    Result<void> write_journal() {
        writing_ = true;
        audit_.emplace(*output_);
        ANEL_TRY(walk());
        return output_->make_durable(kept_from_);
    }

    Result<void> adopt() {
        std::vector<ByteRange> in_doubt;
        for (const auto* ranges : {&report_.lost, &report_.changed, &report_.unchecked}) {
            in_doubt.insert(in_doubt.end(), ranges->begin(), ranges->end());
        }
        ANEL_TRY(unpack(in_doubt));
        // Make the blanks durable before text is written after them: a power cut must not leave a hole that looks like
        // text.
        for (const auto& range : report_.lost) {
            ANEL_TRY(output_->write_filler(range.begin, range.end));
        }
        if (!report_.lost.empty()) ANEL_TRY(output_->make_durable(kept_from_));
        ANEL_TRY(write_journal());
        ANEL_TRY(end_output());
        const auto& entries = sessions_.by_idleness();
        end_.sessions = {end_.at.round, end_.at.sequence, end_.at.wall_us, {entries.begin(), entries.end()}};
        if (report_.after && (report_.restored() || report_.appended_at)) {
            end_.unnumbered_bytes = report_.after->end - report_.after->begin;
        }
        const auto id = options_.keep_id ? view_.id() : descendant_of(view_.id(), env().random());
        report_.old_ledger = ANEL_TRY(replace_ledger(view_, *output_, end_, id));
        return {};
    }

    /// Makes output.txt end with a whole line. Text that a power cut left after the last round becomes blanks, because
    /// it was never acked. All other text stays.
    Result<void> end_output() {
        if (report_.after && !report_.restored() && !report_.appended_at) {
            return output_->write_filler(report_.after->begin, report_.after->end);
        }
        const auto size = ANEL_TRY(output_->size());
        const bool whole = ANEL_TRY(output_->ends_with_line_feed());
        return whole ? Result<void>{} : output_->write_filler(size, size + 1);
    }

    const RepairOptions& options_;
    LedgerView view_;
    std::optional<Output>& output_;
    std::optional<OutputAudit> audit_;
    RepairReport report_;
    KeptJournal kept_;
    LedgerEnd end_;
    SessionTable sessions_;        ///< after the last round
    std::uint64_t kept_from_ = 0;  ///< text before this byte was in files that were removed
    std::uint64_t size_ = 0;       ///< of the output, before anything was written
    Overlay overlay_;              ///< the journal's part of the MiB in which the journal begins
    ReadAhead ahead_;
    Round journal_from_{1};    ///< its first round
    Round sessions_from_;      ///< of the checkpoint whose sessions were read; 0: none
    bool recognised_ = false;  ///< the text of some round is where it belongs
    unsigned unrecognised_rounds_ = 0;
    bool torn_by_restart_ = false;  ///< the machine was restarted since the newest segment was made
    bool writing_ = false;
};

Result<std::optional<Output>> open_output(FileSystem& files, const Folders& folders, const RepairOptions& options) {
    auto output = Output::open(files, folders, !options.dry_run);
    if (!output || *output || options.dry_run || options.mode != RepairMode::adopt) return output;
    ANEL_TRY(Output::create(files, folders));
    return Output::open(files, folders, true);
}

/// Makes the first ledger of a folder whose output.txt has text already.
Result<RepairReport> adopt_without_ledger(FileSystem& files, Folders& folders, const RepairOptions& options) {
    const auto output = ANEL_TRY(Output::open(files, folders, false));
    const auto size = output ? ANEL_TRY(output->size()) : 0;
    if (size == 0 || options.mode != RepairMode::adopt) {
        return unusable(fmt::format("there is no ledger in {}: nothing to repair{}", options.folder.string(),
                                    size == 0 ? "" : "; with --adopt a new one begins after the text of output.txt"));
    }
    ANEL_TRY(check_no_finished_files(folders));
    Bytes first(1);
    ANEL_TRY(output->read(first, 0));
    LedgerOptions ledger;
    ledger.format = options.format.value_or(as_text(first) == "{" ? OutputFormat::jsonl : OutputFormat::classic);
    ledger.adopt = true;
    if (!options.dry_run) ANEL_TRY(FileLedger::make(files, folders, ledger));
    RepairReport report;
    report.unchecked = {{0, size}};
    report.journal_from = report.output_end = size;
    report.adopted = true;
    report.first_ledger = ledger.format;
    return report;
}

}  // namespace

Result<RepairReport> repair(const RepairOptions& options) {
    static FileSystem real;
    FileSystem& files = options.files != nullptr ? *options.files : real;
    auto folders = ANEL_TRY(options.dry_run ? open_folder_to_read(options.folder)
                                            : open_data_folder(options.folder, std::nullopt));
    if (!options.dry_run) {
        ANEL_TRY(take_folder_lock_alone(folders.data.get(), folders));
        ANEL_TRY(finish_replacement(files, folders));
    }
    const bool inner = ANEL_TRY(open_inner_folders(folders));
    const bool is_bound = ANEL_TRY(is_bound_to_log(folders));
    if (is_bound && options.mode == RepairMode::adopt && !options.keep_id) {
        return unusable(
            fmt::format("{} belongs to a ring on several machines, and would ack other messages with the same numbers: "
                        "{}. For a ring of its own, make a copy of it with anel backup, and adopt that",
                        options.folder.string(), start_on_backup));
    }
    const auto file = inner ? ANEL_TRY(LedgerFile::open(files, folders, !options.dry_run)) : std::nullopt;
    if (!file) {
        ANEL_TRY(check_no_remains(files, folders));
        return adopt_without_ledger(files, folders, options);
    }
    if (!options.dry_run) ANEL_TRY(take_folder_lock_alone(file->fd(), folders));
    const auto boot = options.boot ? *options.boot : ANEL_TRY(this_boot());
    ANEL_TRY(check_inner_folders(folders));
    const bool missing = ::faccessat(folders.data.get(), Output::name, F_OK, 0) != 0;
    auto output = ANEL_TRY(open_output(files, folders, options));
    auto report = ANEL_TRY(Repairer{options, {files, folders, *file, boot}, output}.run());
    report.output_missing = missing;
    report.is_bound_to_log = is_bound;
    return report;
}

}  // namespace anel
