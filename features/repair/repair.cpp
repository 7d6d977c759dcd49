#include "features/repair/repair.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "common/files/bad_blocks.hpp"
#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/files/folder_lock.hpp"
#include "common/files/folder_version.hpp"
#include "common/reading/cursor.hpp"
#include "features/repair/backup_commit.hpp"
#include "features/repair/backup_contents.hpp"
#include "features/repair/earlier/format_8.hpp"
#include "features/repair/earlier/rebuild.hpp"
#include "features/repair/new_ledger.hpp"
#include "features/repair/record_repair.hpp"
#include "features/repair/salvage.hpp"
#include "features/repair/unpack_archives.hpp"
#include "features/repair/verify/verify_output.hpp"
#include "features/search/word_index.hpp"
#include "ring/core/snapshot_builder.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/last_block.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/ledger/output/discarded_text.hpp"

namespace anel {
namespace {

/// Acts on the findings of verify_ledger(). No node may be running.
class Repairer {
public:
    Repairer(const LedgerView& view, OutputWriter& output, RepairReport& report)
        : view_{view}, output_{output}, report_{report} {}

    Result<void> rewrite() {
        for (const auto& finding : report_.findings) {
            if (finding.kind == FindingKind::word_index) ANEL_TRY(remove_word_index(view_.folders, finding.file));
        }
        ANEL_TRY(save_foreign_text());
        for (const auto& bytes : report_.ranges(FindingKind::appended)) {
            if (!report_.has_all_text()) break;  // an insertion may have pushed the ring's own text there
            ANEL_TRY(save(bytes));
            if (ANEL_TRY(output_.size()) != bytes.end)
                return failure(ErrorCode::try_again, "another program is still appending to output.txt",
                               "stop it, and try again");
            ANEL_TRY(output_.cut_off(bytes.begin));
        }
        ANEL_TRY(unpack_archives(view_.folders, output_, report_));
        const auto end = ANEL_TRY(write_journal());
        return report_.has(FindingKind::index_differs) ? end.index.write(view_.folders) : Result<void>{};
    }

    /// @param id  the id of the new ledger
    /// @param salvage  what is left of a damaged ledger, or null if the journal is intact
    Result<void> adopt(LedgerId id, const RepairOptions& options, const Salvage* salvage = nullptr) {
        using enum FindingKind;
        ANEL_TRY(save_foreign_text());
        ANEL_TRY(unpack_archives(view_.folders, output_, report_));
        ANEL_TRY(clear_bad_blocks());
        // Replace lost text with spaces, and sync them before writing anything further on. Otherwise, a power cut could
        // leave a range of zeros that a later repair would accept as text.
        for (const auto& range : report_.ranges(lost)) ANEL_TRY(output_.write_filler(range.begin, range.end));
        if (report_.has(lost)) ANEL_TRY(output_.make_durable(report_.removed_bytes));
        auto end = ANEL_TRY(salvage != nullptr ? write_salvaged(*salvage) : write_journal());
        end.unnumbered_bytes = ANEL_TRY(end_output());
        const HealNewLedger heal = [&](const LedgerView& fresh, const CheckpointMark& mark) {
            const HealOptions from{.folder = options.folder, .source = options.source, .progress = options.progress};
            return heal_new_ledger(fresh, mark, from, report_.healing);
        };
        const bool heals = !options.source.empty() && (salvage != nullptr || report_.gives_up_text());
        report_.old_ledger = ANEL_TRY(replace_ledger(view_, output_, end, id, heals ? heal : nullptr));
        report_discarded_text(view_.folders, report_);
        return {};
    }

private:
    /// Saves the text that differs from the journal, because the repair will overwrite it. Makes one copy per file.
    Result<void> save_foreign_text() {
        std::map<std::uint64_t, ByteRange> spans;
        for (const auto& finding : report_.findings) {
            if (finding.kind != FindingKind::differs || ANEL_TRY(output_.is_blank(finding.bytes))) continue;
            spans.try_emplace(finding.file, finding.bytes).first->second.end = finding.bytes.end;
        }
        for (const auto& [file, span] : spans) ANEL_TRY(save(span));
        return {};
    }

    Result<void> save(const ByteRange& bytes) {
        if (const auto copy = ANEL_TRY(save_discarded_text(view_.folders, output_, bytes)))
            report_.saved_text.push_back(copy->string());
        return {};
    }

    /// Makes the accepted text readable for nodes, which do not read around bad blocks.
    Result<void> clear_bad_blocks() {
        if (!report_.has(FindingKind::unreadable)) return {};
        for (const auto& file : output_.manifest()) {
            const auto name = output_.name_of(file);
            const auto is_about_file = [&](const VerifyFinding& finding) {
                return finding.kind == FindingKind::unreadable && finding.path.filename() == name;
            };
            if (std::ranges::none_of(report_.findings, is_about_file)) continue;
            const auto fd = ANEL_TRY(open_existing(view_.folders.data.get(), name, O_RDWR));
            const ByteRange whole{0, ANEL_TRY(status_of(fd.get(), name)).bytes};
            ANEL_TRY(BadBlocks::current()->clear(fd.get(), whole));
        }
        return {};
    }

    /// Writes the journal's text to the output and syncs it. Returns the state needed to start a new ledger.
    Result<LedgerEnd> write_journal() {
        const auto untrimmed = ANEL_TRY(find_untrimmed_journal(view_));
        const auto checkpoint = ANEL_TRY(newest_checkpoint(view_.folders, view_.id()));
        SnapshotBuilder snapshot;
        if (checkpoint) snapshot.reset(checkpoint->snapshot);
        // When adopting, rewrite the text even if it looks correct. After a failed write-back, it may exist only in the
        // page cache.
        const auto put = [this](std::string_view text, std::uint64_t offset) {
            return report_.adopted ? output_.write(text, offset) : output_.write_if_missing(text, offset);
        };
        LastBlock block{view_.folders, output_, untrimmed.mark};
        const auto synced = block.begin();
        if (!ANEL_TRY(output_.is_stored_from(synced))) ANEL_TRY(block.drop_output_cache());
        LedgerEnd end;
        end.segment = untrimmed.newest;
        end.gaps = untrimmed.mark.value_or(CheckpointMark{}).gaps;
        for (JournalWalk walk{view_, untrimmed.lowest}; untrimmed.newest.value != 0 && !walk.at_newest();) {
            Segment& segment = *ANEL_TRY(walk.next());
            const auto& header = segment.header();
            // We do not know whether earlier timestamps are in order, so start a new ascending run here (see
            // IndexEntry::rising_from). At worst, a search by time takes one extra step.
            if (segment.number() == untrimmed.lowest) end.entry.rising_from = segment.base_round().next();
            ANEL_TRY(for_each_filler(header.gap_begin, header.base_offset, put));
            const auto slots = std::min(ANEL_TRY(segment.slots()), report_.last_round.value - header.base_round);
            ReadAhead ahead;
            for (end.at = ANEL_TRY(segment.position_at(0)); end.at.slots < slots;) {
                const auto record = ANEL_TRY(segment.read_after(end.at, ahead));
                end.at = position_after(record.header, end.at);
                if (!checkpoint || Round{record.header.round} > checkpoint->mark.round) snapshot.apply(record);
                end.entry = index_entry(record.header, end.entry);
                end.index.add(header.output, end.entry);
                ANEL_TRY(put(record.text, record.header.output_offset));
            }
            end.epoch = segment.epoch();
        }
        end.sessions = snapshot.build(end.at.round, end.at.sequence, end.at.wall_us);
        ANEL_TRY(output_.make_durable(report_.removed_bytes));
        if (!ANEL_TRY(output_.is_stored_from(synced))) return not_stored(output_name);
        return end;
    }

    /// Like write_journal(), for the records that have survived.
    Result<LedgerEnd> write_salvaged(const Salvage& salvage) {
        for (const auto& [round, record] : salvage.journal.records) {
            if (record.whole) ANEL_TRY(output_.write(record.whole->text, record.header.output_offset));
        }
        ANEL_TRY(output_.make_durable(report_.removed_bytes));
        if (!ANEL_TRY(output_.is_stored_from(output_.newest().base))) return not_stored(output_name);
        return salvage.end;
    }

    /// Ensures that output.txt ends with a complete line. If a power cut left text after the last round, that text is
    /// saved and overwritten with spaces, as a node would do. Any other text is kept. Returns the number of bytes kept
    /// after the last round.
    Result<std::uint64_t> end_output() {
        const auto size = ANEL_TRY(output_.size());
        if (report_.has(FindingKind::trailing) && !report_.is_restored()) {
            ANEL_TRY(save_discarded_text(view_.folders, output_, {report_.output_bytes, size}));
            ANEL_TRY(output_.write_filler(report_.output_bytes, size));
            return 0;
        }
        if (!ANEL_TRY(output_.ends_with_line_feed())) ANEL_TRY(output_.write_filler(size, size + 1));
        return size - std::min(size, report_.output_bytes);
    }

    LedgerView view_;
    OutputWriter& output_;
    RepairReport& report_;
};

/// Completes an interrupted rotation by renaming the pending file to output.txt. This also rewrites the manifest's last
/// entry. If that entry was damaged, a writer that was opened earlier mistakes output.txt for the file before it.
Result<void> finish_rotation(const LedgerView& view, RepairMode mode) {
    const auto untrimmed = ANEL_TRY(find_untrimmed_journal(view));
    if (untrimmed.newest.value == 0) return {};
    const auto newest = ANEL_TRY(view.open_segment(untrimmed.newest, Access::read));
    if (!newest) return missing_segment(view.folders, untrimmed.newest);
    // After a reboot, the previous output file may be incomplete. Leave it to the ring to repair that file and finish
    // the rotation.
    if (newest->from_earlier_boot() && mode != RepairMode::adopt) return {};
    auto output = ANEL_TRY(OutputWriter::reopen(view.folders));
    return output.rename_next(newest->header().output);
}

/// Creates each file that is missing between two others as an empty one, so that its text counts as lost.
Result<void> create_missing_files(const Folders& folders, const OutputReader& output) {
    const auto model = ANEL_TRY(open_existing(folders.data.get(), output_name, O_RDONLY));
    for (auto number = ANEL_TRY(output.oldest()).number; number < output.newest().number; ++number) {
        if (!ANEL_TRY(output.is_removed(output.manifest().file(number)))) continue;
        const auto name = rotated_name(number);
        auto empty = ANEL_TRY(NewFile::create_like(model.get(), folders.data.get(), {.kind = "repair", .what = name}));
        ANEL_TRY(empty.publish(name));
    }
    return {};
}

Result<RepairReport> find_faults(const LedgerView& view, OutputReader& output, const RepairOptions& options) {
    RepairReport report{ANEL_TRY(verify_ledger(view, output, VerifyScope::all, options.progress))};
    if (report.failure) return tl::unexpected{*report.failure};
    if (options.mode == RepairMode::adopt && !options.accept_loss) ANEL_TRY(check_restorable(report));
    const bool is_moved = ANEL_TRY(has_marker(view.folders, Marker::moved));
    report.adopted =
        options.mode == RepairMode::adopt && (report.needs_adoption() || report.has(FindingKind::appended) ||
                                              is_moved || (options.accept_loss && report.needs_operator()));
    if (const auto* bad = report.find(FindingKind::unreadable);
        bad != nullptr && report.adopted && !options.accept_loss)
        return ledger_damaged(bad->text, hints::salvage(view.folders.path));
    return report;
}

Result<RepairReport> repair_ledger(const LedgerView& view, const RepairOptions& options) {
    auto reader = ANEL_TRY(OutputReader::open(view.folders));
    if (options.dry_run || (!reader && options.mode != RepairMode::adopt)) {
        if (!reader) reader = ANEL_TRY(OutputReader::open_without_newest(view.folders));
        return find_faults(view, *reader, options);
    }
    if (!reader) ANEL_TRY(OutputWriter::create(view.folders));
    ANEL_TRY(finish_rotation(view, options.mode));
    auto output = ANEL_TRY(OutputWriter::reopen(view.folders));
    LastBlock block{view.folders, output, ANEL_TRY(view.newest_mark())};
    ANEL_TRY(block.restore_if_lost(view.file.identity().format));
    auto repaired_records = ANEL_TRY(repair_records(view, output, text_from(output)));
    if (options.accept_loss) ANEL_TRY(create_missing_files(view.folders, output));
    auto report = ANEL_TRY(find_faults(view, output, options));
    report.repaired_records = std::move(repaired_records);
    if (!reader) report.findings.insert(report.findings.begin(), {.kind = FindingKind::output_missing});
    Repairer repairer{view, output, report};
    if (report.adopted) {
        ANEL_TRY(repairer.adopt(options.keep_id ? view.id() : descendant_of(view.id(), env().random()), options));
    } else if (report.may_rewrite() && report.needs_rewrite()) {
        ANEL_TRY(repairer.rewrite());
    }
    return report;
}

/// Starts a new ledger from the intact parts of a damaged one.
Result<RepairReport> salvage_ledger(const Folders& folders, const BootId& boot, const Error& damage,
                                    const RepairOptions& options) {
    auto salvage = ANEL_TRY(plan_salvage(folders, damage, options.progress));
    if (salvage.report.has(FindingKind::file_missing) && !options.dry_run) {
        const auto output = ANEL_TRY(OutputWriter::open_as(salvage.manifest, folders));
        ANEL_TRY(create_missing_files(folders, output));
        salvage = ANEL_TRY(plan_salvage(folders, damage, options.progress));
    }
    RepairReport report{salvage.report};
    report.adopted = true;
    const auto format = salvage.format ? salvage.format : options.format;
    salvage.journal.identity.format = format.value_or(default_format);
    report.is_format_unknown = !format;
    if (options.dry_run) return report;
    const auto file = LedgerFile::in_memory(salvage.journal.identity);
    const LedgerView view{folders, file, boot};
    auto output = ANEL_TRY(OutputWriter::open_as(salvage.manifest, folders));
    ANEL_TRY(Repairer{view, output, report}.adopt(descendant_of(view.id(), env().random()), options, &salvage));
    return report;
}

/// Whether the folder is to become a ring of its own. Only that can open a folder of an earlier version.
bool adopts_alone(const RepairOptions& options) { return options.mode == RepairMode::adopt && !options.keep_id; }

/// Plans and applies the repair of a folder that has no ledger, or one of formats 1 to 7.
Result<RepairReport> rebuild_ledger(Folders& folders, const BootId& boot, const RepairOptions& options) {
    if (!adopts_alone(options)) {
        const auto name = options.folder.string();
        const bool has_text = status_at(folders.data.get(), output_name).value_or(FileStatus{}).bytes > 0 ||
                              !check_no_rotated_files(folders);
        return unusable(fmt::format("there is no ledger in {}: nothing to repair", name),
                        has_text ? "to rebuild it from the output files, run anel repair --adopt " + name : "");
    }
    auto plan = ANEL_TRY(plan_rebuild(folders, options));
    return options.dry_run ? std::move(plan.report) : rebuild(folders, std::move(plan), options, boot);
}

/// Repairs any folder but one of format 8.
Result<RepairReport> repair_folder(const RepairOptions& options) {
    const auto old_ledger = adopts_alone(options) ? OldLedger::allow : OldLedger::refuse;
    auto folders = ANEL_TRY(options.dry_run ? open_folder_to_read(options.folder)
                                            : open_data_folder(options.folder, std::nullopt, old_ledger));
    const bool is_old = adopts_alone(options) && old_format_of(folders);
    if (!options.dry_run) {
        if (!is_old) ANEL_TRY(settle_restored_backup(options.folder));
        ANEL_TRY(take_exclusive_folder_lock(folders.data.get(), folders));
        ANEL_TRY(finish_replacement(folders));
    }
    const bool inner = ANEL_TRY(open_inner_folders(folders));
    const auto boot = options.boot ? *options.boot : ANEL_TRY(this_boot());
    if (is_old) return rebuild_ledger(folders, boot, options);
    // An interrupted backup may be the last copy. Once the operator adopts it, no later backup may clear it.
    if (inner && options.mode == RepairMode::adopt && !options.dry_run &&
        ANEL_TRY(marker_has_text(folders, Marker::unfinished, unfinished_backup)))
        ANEL_TRY(remove_marker(folders, Marker::unfinished));
    const bool is_bound = ANEL_TRY(is_bound_to_log(folders));
    if (is_bound && options.mode == RepairMode::adopt && !options.keep_id) {
        return unusable(fmt::format(
            "{} belongs to a ring on several machines, so adopting it would give new messages sequence numbers that "
            "are already in use: {}. For a standalone ring, make a copy of it with anel backup, and adopt the copy",
            options.folder.string(), hints::start_on_backup));
    }
    auto file = inner ? LedgerFile::open(folders, !options.dry_run) : std::nullopt;
    const auto remains = file && !*file ? check_no_remains(folders) : Result<void>{};
    if (file && !*file && remains) return rebuild_ledger(folders, boot, options);
    auto report = file.and_then([&](const std::optional<LedgerFile>& ledger) -> Result<RepairReport> {
        if (!ledger) return tl::unexpected{remains.error()};
        if (!options.dry_run) ANEL_TRY(take_exclusive_folder_lock(ledger->fd(), folders));
        ANEL_TRY(check_inner_folders(folders));
        return repair_ledger({folders, *ledger, boot}, options);
    });
    if (report) {
        report->is_bound_to_log = is_bound;
        return report;
    }
    // `.anel/ledger` has the version of the whole folder. If that is ours, another file's version must be damaged.
    const auto code = report.error().code;
    const bool is_damage = code == ErrorCode::ledger_damaged || code == ErrorCode::modified_externally ||
                           (code == ErrorCode::unsupported && file);
    if (inner && is_damage && options.accept_loss && !options.keep_id)
        return salvage_ledger(folders, boot, report.error(), options);
    if (code == ErrorCode::ledger_damaged && report.error().hint.text.empty())
        report.error().hint = hints::salvage(options.folder);
    return tl::unexpected{with_hint_for(options.folder, report.error())};
}

}  // namespace

Result<RepairReport> repair(const RepairOptions& options) {
    const auto folders = adopts_alone(options) ? open_folder_to_read(options.folder) : Folders{};
    const auto migration = folders && folders->data.valid() ? ANEL_TRY(plan_migration(*folders)) : std::nullopt;
    if (!migration) return repair_folder(options);
    RepairReport report{VerifyReport{}};
    if (!options.dry_run) {
        ANEL_TRY(migrate_format_8(options.folder));
        report = ANEL_TRY(repair_folder(options));
    }
    report.is_migrated = true;
    report.was_replica = migration->was_replica;
    return report;
}

}  // namespace anel
