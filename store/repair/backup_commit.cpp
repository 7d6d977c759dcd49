#include "store/repair/backup_commit.hpp"

#include <cstring>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/remove_tree.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/hash/crc32c.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "store/repair/new_ledger.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

enum class CutText { dropped, kept };

/// Renames a file and syncs both the file and its folder. On FAT, syncing the folder alone does not persist the file's
/// location and size.
Result<void> rename_durably(const Folders& folders, const std::string& from, const std::string& to) {
    ANEL_TRY(folders.data.rename(from, to));
    const auto file = ANEL_TRY(folders.data.open_file(to));
    ANEL_TRY(file.sync());
    return folders.data.sync();
}

/// Deletes a ledger folder and syncs the deletion. Without the sync, a power cut on FAT could leave a directory entry
/// that points to another file's blocks.
Result<void> remove_ledger(const Folders& folders, const char* name) {
    if (!ANEL_TRY(folders.data.has(name))) return {};
    // Retry, because FUSE processes close() asynchronously. Until it finishes, a deleted file remains under a hidden
    // name.
    auto removed = remove_tree(folders.data, name);
    for (int attempt = 0; !removed && attempt < 10; ++attempt) {
        env().sleep(std::chrono::milliseconds{20});
        removed = remove_tree(folders.data, name);
    }
    ANEL_TRY(std::move(removed));
    return folders.data.sync();
}

/// The end of the old backup, according to its durable counter. Any later records were appended by the update.
struct OldEnd {
    SegmentNumber segment;
    OutputFile file;
    Position at;
};

Result<OldEnd> old_end(OpenedLedger& backup) {
    const auto snapshot = ANEL_TRY(LedgerSnapshot::take(backup.view(), backup.output));
    OldEnd end{
        .segment = snapshot.newest_segment(), .file = snapshot.manifest().back(), .at = snapshot.journal_begin()};
    const auto note_end = [&](Segment& segment, std::uint64_t) -> Result<void> {
        if (segment.number() == end.segment) end.at = ANEL_TRY(segment.position_at(segment.durable()));
        return {};
    };
    ANEL_TRY(snapshot.walk_journal({.segment = note_end}));
    return end;
}

// --- before the commit ---------------------------------------------------------------------------

Result<void> cut_off(const Folder& folder, const std::string& name, std::uint64_t bytes) {
    const auto file = ANEL_TRY(folder.open_file(name, O_RDWR));
    if (!file.valid()) return {};
    if (ANEL_TRY(file.status()).bytes > bytes) ANEL_TRY(file.truncate(bytes));
    return file.sync();
}

/// Truncates everything that the update appended. The journal is truncated first, so that an interruption cannot leave
/// records whose text is missing.
Result<void> roll_back(const std::filesystem::path& backup, CutText text) {
    auto old = ANEL_TRY(open_to_read(backup));
    const auto end = ANEL_TRY(old_end(old));
    ANEL_TRY(cut_off(old.folders.journal, std::to_string(end.segment.value), end.at.file_offset));
    const std::uint64_t indexed = std::max(old.mark.value_or(CheckpointMark{}).round.value, end.file.base_round);
    ANEL_TRY(cut_off(old.folders.data, index_name(end.file.number),
                     (indexed - end.file.base_round) * offsetof(IndexEntry, round)));
    if (old.output.newest().number == end.file.number) {
        if (text == CutText::kept)
            ANEL_TRY(save_discarded_text(old.folders, old.output, {end.at.output_end, UINT64_MAX}));
        ANEL_TRY(cut_off(old.folders.data, output_name, end.at.output_end - end.file.base));
    }
    return {};
}

// --- after the commit ----------------------------------------------------------------------------

/// Moves a file from staging into the backup folder, unless it has already been moved. The file exists in at least one
/// of the two places at all times.
Result<void> move_in(const Folders& staged, const std::string& name) {
    auto file = ANEL_TRY(staged.anel.open_file(name));
    if (!file.valid()) return {};
    // link() cannot overwrite a file, so link to a temporary name and then rename it. If an interrupted run already put
    // the file in place, rename() does nothing, so we must delete the temporary name ourselves.
    const auto& data = staged.data;
    const auto* hidden = moving_output;
    data.try_remove(hidden);
    auto linked = data.link(file, hidden);
    file = {};
    if (linked == true) {
        ANEL_TRY(data.sync());
        ANEL_TRY(rename_durably(staged, hidden, name));
        data.try_remove(hidden);
        ANEL_TRY(staged.anel.remove(name));
    } else if (!linked && lacks_links(linked.error())) {
        ANEL_TRY(rename_durably(staged, std::format("{}/{}", staging_folder, name), name));
    } else {
        return linked ? io_failure("create " + name, EEXIST) : forward_error(linked);
    }
    return staged.anel.sync();
}

/// Moves the new output files into the backup, one rotation at a time. Each file is added to the old manifest without
/// any rounds. If we are interrupted, the old ledger is still valid and treats the new files as trailing text.
Result<void> rotate_old_backup(const std::filesystem::path& backup, const Folders& staged) {
    std::optional old = ANEL_TRY(open_to_read(backup));
    const auto end = ANEL_TRY(old_end(*old));
    const auto newest = old->output.newest().number;
    const auto old_ledger = std::move(old->folders.anel);
    old.reset();
    const auto manifest = ANEL_TRY(read_manifest(staged.anel));
    for (auto next : manifest) {
        if (next.number <= newest) continue;
        ANEL_TRY(move_in(staged, rotated_name(next.number - 1)));
        ANEL_TRY(move_in(staged, archive_name(next.number - 1)));
        ANEL_TRY(create_file(staged.data, waiting_name(next), {.kind = "backup", .name = output_name}, {}));
        next.segment = end.segment.next().value;
        next.base_round = end.at.round.value;
        next.base_sequence = end.at.sequence;
        ANEL_TRY(write_manifest_entry(old_ledger, next));
        ANEL_TRY(rename_durably(staged, waiting_name(next), output_name));
    }
    return move_in(staged, output_name);
}

/// Updates the segment counters to include the appended records, because the next update rolls back to these counters.
Result<void> count_appended_records(const DataFolder& staged) {
    const auto ledger = ANEL_TRY(LedgerFile::open(staged, false));
    if (!ledger) return failure(ErrorCode::ledger_damaged, std::format("{}/ledger is missing", staging_folder));
    const LedgerView view{staged, *ledger, ANEL_TRY(this_boot())};
    auto output = ANEL_TRY(OutputReader::open_without_newest(staged));  // the new output is not in place yet
    const auto snapshot = ANEL_TRY(LedgerSnapshot::take(view, output));
    const auto journal = ANEL_TRY(journal_files(snapshot));
    for (const auto& one : journal) {
        const auto file = ANEL_TRY(staged.journal.open_file(one.name, O_RDWR));
        if (ANEL_TRY(file.read_start(one.counters.size())) != as_text(one.counters))
            ANEL_TRY(file.write({one.counters}, 0, "backup.write"));
        ANEL_TRY(file.sync_data());
    }
    return {};
}

Result<void> roll_forward(const std::filesystem::path& backup) {
    // This syncs the folders, so that the work of an interrupted run is durable before we build on it.
    const auto staged = ANEL_TRY(open_staged_ledger(backup));
    ANEL_TRY(remove_ledger(staged, unfinished_ledger));  // left by an abandoned adoption
    ANEL_TRY(count_appended_records(staged));
    return rotate_old_backup(backup, staged);
}

Result<void> settle(const std::filesystem::path& backup, CutText text) {
    const auto folders = ANEL_TRY(DataFolder::open(backup, Intent::enter));
    const auto& data = folders.data;
    // Proceed only if the folder is still marked as a backup. Otherwise, it has become a live data folder, and leftover
    // staging files must not be applied to it.
    if (ANEL_TRY(is_committed(folders, ledger_folder)) && ANEL_TRY(data.has(staging_folder))) {
        const bool is_staged = ANEL_TRY(is_committed(folders, staging_folder));
        ANEL_TRY(is_staged ? roll_forward(backup) : roll_back(backup, text));
        ANEL_TRY(is_staged ? rename_durably(folders, staging_folder, unfinished_ledger)
                           : remove_ledger(folders, staging_folder));
    }
    // `.anel` does not exist between the two renames below. `anel repair --adopt` swaps ledgers in the same way.
    if (ANEL_TRY(is_committed(folders, unfinished_ledger))) {
        ANEL_TRY(data.sync());
        if (ANEL_TRY(is_committed(folders, ledger_folder))) {
            ANEL_TRY(remove_ledger(folders, replaced_ledger));
            ANEL_TRY(rename_durably(folders, ledger_folder, replaced_ledger));
        }
        if (!ANEL_TRY(data.has(ledger_folder))) ANEL_TRY(rename_durably(folders, unfinished_ledger, ledger_folder));
    }
    if (!ANEL_TRY(is_committed(folders, ledger_folder))) return {};
    return remove_ledger(folders, replaced_ledger);
}

// --- before an erasure ---------------------------------------------------------------------------

/// Indexes all rounds of a backup, begins an empty segment, and returns the checkpoint that makes the others obsolete.
Result<Checkpoint> checkpoint_all_rounds(const DataFolder& backup) {
    auto ledger = ANEL_TRY(open_ledger(backup));
    const auto snapshot = ANEL_TRY(LedgerSnapshot::take(std::move(ledger)));
    const auto& output = snapshot.output();
    const auto& old = snapshot.mark();
    if (snapshot.has_checkpoint() && ANEL_TRY(snapshot.checkpoint()).value_or(Checkpoint{}).mark.round != old.round)
        return checkpoint_is_damaged(backup);
    ReadAhead ahead;
    const auto crc_at = [&](const ByteRange& bytes) { return crc_of_text(ahead, output.text(), bytes); };
    // The journal is about to go, so it must not be the only intact copy.
    const auto check = [&](std::string_view text, std::uint64_t offset, const OutputFile& file) -> Result<void> {
        if (ANEL_TRY(output.is_removed(file)) ||
            ANEL_TRY(crc_at({offset, offset + text.size()})) == crc32c(as_bytes(text)))
            return {};
        return modified_externally(output.name_of(file) + " is damaged", "repair it as anel verify says");
    };
    auto end = ANEL_TRY(read_ledger_end(snapshot, check));
    const auto add_gap = [&](const ByteRange& bytes) -> Result<void> {
        if (bytes.begin < bytes.end) end.gaps.push_back({bytes, ANEL_TRY(crc_at(bytes)).value_or(0)});
        return {};
    };
    if (!snapshot.has_checkpoint()) ANEL_TRY(add_gap({0, snapshot.view().file.identity().adopted_bytes}));
    SegmentHeader header;
    ANEL_TRY(snapshot.walk_journal({.segment = [&](const Segment& segment, std::uint64_t slots) {
        const auto& own = segment.header();
        header.boot = own.boot;
        header.output = own.output;
        header.previous_slots = slots;
        return segment.number() > old.segment ? add_gap({own.gap_begin, own.base_offset}) : Result<void>{};
    }}));
    header.ledger = snapshot.view().id().value;
    header.gap_begin = header.base_offset = end.at.output_end;
    if (end.at.round == old.round) end.entry.rising_from = old.rising_from;
    ANEL_TRY(end.index.write(backup));
    const auto mark = ANEL_TRY(begin_segment(backup, header, end));
    return Checkpoint{{mark, std::move(end.gaps)}, std::move(end.sessions)};
}

}  // namespace

Bytes counter_page(std::initializer_list<std::pair<std::size_t, std::uint64_t>> counters) {
    Bytes page(MappedPage::bytes);
    for (const auto& [index, value] : counters) std::memcpy(page.data() + index * sizeof value, &value, sizeof value);
    return page;
}

Result<std::vector<JournalFile>> journal_files(const LedgerSnapshot& snapshot) {
    std::vector<JournalFile> files;
    const auto add_file = [&](Segment& segment, std::uint64_t slots) -> Result<void> {
        const auto end = ANEL_TRY(segment.position_at(slots));
        const auto header = bytes_of(segment.header());
        files.push_back({std::to_string(segment.number().value),
                         segment.handle(),
                         end.file_offset,
                         segment.final_slots()
                             ? counter_page({{0, slots | Segment::sealed_bit}, {1, slots}})
                             : counter_page({{0, slots}, {1, slots}, {Segment::partial_copy_counter, 1}}),
                         {header.begin(), header.end()},
                         segment.header().life != 0});
        return {};
    };
    ANEL_TRY(snapshot.walk_journal({.segment = add_file}));
    return files;
}

Result<bool> is_committed(const Folders& folders, const char* ledger) {
    return folders.data.has(std::format("{}/{}", ledger, backup_contents_name));
}

Result<DataFolder> open_staged_ledger(const std::filesystem::path& backup) {
    auto staged = ANEL_TRY(DataFolder::open(backup, Intent::enter));
    ANEL_TRY(staged.make_ledger_folders(staging_folder));
    return staged;
}

Result<void> settle_update(const std::filesystem::path& backup) { return settle(backup, CutText::dropped); }

Result<bool> is_unsettled_backup(const Folders& folders) {
    const auto& data = folders.data;
    if (!ANEL_TRY(is_committed(folders, ledger_folder)))
        return ANEL_TRY(is_committed(folders, unfinished_ledger)) && !ANEL_TRY(data.has(ledger_folder));
    return ANEL_TRY(is_committed(folders, unfinished_ledger)) || ANEL_TRY(data.has(staging_folder)) ||
           ANEL_TRY(data.has(replaced_ledger)) || !ANEL_TRY(data.has(".anel/journal")) ||
           !ANEL_TRY(data.has(".anel/checkpoint"));
}

Result<void> settle_locked_backup(DataFolder folders) {
    if (ANEL_TRY(is_committed(folders, ledger_folder))) ANEL_TRY(folders.make_ledger_folders());
    folders.anel = folders.journal = folders.checkpoint = {};  // they may be renamed
    return settle(folders.path, CutText::kept);
}

Result<void> settle_restored_backup(const std::filesystem::path& backup) {
    const auto folders = ANEL_TRY(DataFolder::open(backup, Intent::enter));
    if (!ANEL_TRY(is_unsettled_backup(folders))) return {};
    ANEL_TRY(check_folder_version(folders));
    ANEL_TRY(take_exclusive_folder_lock(folders.data, folders));
    return settle_locked_backup(folders);
}

Result<void> checkpoint_backup(const DataFolder& backup, LedgerId ledger) {
    const auto checkpoint = ANEL_TRY(checkpoint_all_rounds(backup));
    return write_checkpoint(backup, ledger, checkpoint, true);
}

Result<void> forget_tail_hash(const Folders& folders, LedgerId ledger) {
    auto checkpoint = ANEL_TRY(newest_checkpoint(folders, ledger));
    if (!checkpoint) return {};
    checkpoint->mark.tail_hash = 0;
    return write_checkpoint(folders, ledger, *checkpoint, true);
}

Result<void> remove_before_checkpoint(const Folders& backup, LedgerId ledger) {
    // A data folder that a restore has set aside also has these copies of text.
    for (const auto* name : {"spare", "tail"}) ANEL_TRY(remove_ledger({backup.path, backup.anel}, name));
    const auto mark = ANEL_TRY(newest_mark(backup, ledger)).value_or(CheckpointMark{});
    for (const auto& [folder, kept] :
         {std::pair{backup.checkpoint, mark.round.value}, {backup.journal, mark.segment.value}}) {
        for (const auto number : ANEL_TRY(folder.numbers())) {
            if (number < kept) ANEL_TRY(folder.remove(std::to_string(number)));
        }
        ANEL_TRY(folder.sync());
    }
    return {};
}

}  // namespace anel
