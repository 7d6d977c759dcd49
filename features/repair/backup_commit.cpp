#include "features/repair/backup_commit.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <cerrno>

#include "common/files/durable_file.hpp"
#include "common/files/folder_lock.hpp"
#include "common/files/privilege.hpp"
#include "common/files/remove_tree.hpp"
#include "features/reading/opened_ledger.hpp"
#include "features/repair/ledger_files.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/ledger/output/discarded_text.hpp"

namespace anel {
namespace {

enum class CutText { dropped, kept };

/// Renames a file and syncs both the file and its folder. On FAT, syncing the folder alone does not persist the file's
/// location and size.
Result<void> rename_durably(const Folders& folders, const std::string& from, const std::string& to) {
    if (sys::rename(folders.data.get(), from.c_str(), to.c_str()) != 0) {
        return io_failure(fmt::format("rename {} to {}", from, to), errno);
    }
    const auto file = ANEL_TRY(open_existing(folders.data.get(), to, O_RDONLY));
    if (sys::fsync(file.get()) != 0) return sync_failure(to, errno);
    return fsync_folder(folders.data.get(), "the backup");
}

/// Deletes a ledger folder and syncs the deletion. Without the sync, a power cut on FAT could leave a directory entry
/// that points to another file's blocks.
Result<void> remove_ledger(const Folders& folders, const char* name) {
    if (!ANEL_TRY(is_named(folders.data.get(), name))) return {};
    // Retry, because FUSE processes close() asynchronously. Until it finishes, a deleted file remains under a hidden
    // name.
    auto removed = remove_tree(folders.path, name);
    for (int attempt = 0; !removed && attempt < 10; ++attempt) {
        env().sleep(std::chrono::milliseconds{20});
        removed = remove_tree(folders.path, name);
    }
    ANEL_TRY(std::move(removed));
    return fsync_folder(folders.data.get(), "the backup");
}

/// The end of the old backup, according to its durable counter. Any later records were appended by the update.
struct OldEnd {
    SegmentNumber segment;
    OutputFile file;
    Position at;
};

Result<OldEnd> old_end(const LedgerView& view) {
    OldEnd end{.segment = ANEL_TRY(find_untrimmed_journal(view)).newest, .file = {}, .at = {}};
    end.at.output_end = view.file.identity().adopted_bytes;
    if (const auto newest = ANEL_TRY(view.open_segment(end.segment, Access::read))) {
        end.file = newest->header().output;
        end.at = ANEL_TRY(newest->position_at(newest->durable()));
    }
    return end;
}

// --- before the commit ---------------------------------------------------------------------------

Result<void> cut_off(int folder, const std::string& name, std::uint64_t bytes) {
    const auto file = ANEL_TRY(open_existing(folder, name, O_RDWR));
    if (!file.valid()) return {};
    if (ANEL_TRY(status_of(file.get(), name)).bytes > bytes &&
        sys::truncate(file.get(), static_cast<off_t>(bytes)) != 0)
        return io_failure("truncate " + name, errno);
    return sys::fsync(file.get()) == 0 ? Result<void>{} : sync_failure(name, errno);
}

/// Truncates everything that the update appended. The journal is truncated first, so that an interruption cannot leave
/// records whose text is missing.
Result<void> roll_back(const std::filesystem::path& backup, CutText text) {
    const auto old = ANEL_TRY(open_to_read(backup));
    const auto end = ANEL_TRY(old_end(old.view()));
    ANEL_TRY(cut_off(old.folders.journal.get(), std::to_string(end.segment.value), end.at.file_offset));
    const std::uint64_t indexed = std::max(old.mark.value_or(CheckpointMark{}).round.value, end.file.base_round);
    ANEL_TRY(cut_off(old.folders.data.get(), index_name(end.file.number),
                     (indexed - end.file.base_round) * offsetof(IndexEntry, round)));
    if (old.output.newest().number == end.file.number) {
        if (text == CutText::kept)
            ANEL_TRY(save_discarded_text(old.folders, old.output, {end.at.output_end, UINT64_MAX}));
        ANEL_TRY(cut_off(old.folders.data.get(), output_name, end.at.output_end - end.file.base));
    }
    return {};
}

// --- after the commit ----------------------------------------------------------------------------

/// Moves a file from staging into the backup folder, unless it has already been moved. The file exists in at least one
/// of the two places at all times.
Result<void> move_in(const Folders& staged, const std::string& name) {
    auto file = ANEL_TRY(open_existing(staged.anel.get(), name, O_RDONLY));
    if (!file.valid()) return {};
    // link() cannot overwrite a file, so link to a temporary name and then rename it. If an interrupted run already put
    // the file in place, rename() does nothing, so we must delete the temporary name ourselves.
    const int data = staged.data.get();
    const auto* hidden = moving_output;
    sys::unlink(data, hidden);
    const int error = sys::link(file.get(), data, hidden) == 0 ? 0 : errno;
    file = {};
    if (error == 0) {
        ANEL_TRY(fsync_folder(data, "the backup"));
        ANEL_TRY(rename_durably(staged, hidden, name));
        sys::unlink(data, hidden);
        if (sys::unlink(staged.anel.get(), name.c_str()) != 0) return io_failure("remove the staged " + name, errno);
    } else if (has_no_links(error)) {
        ANEL_TRY(rename_durably(staged, fmt::format("{}/{}", staging_folder, name), name));
    } else {
        return io_failure("create " + name, error);
    }
    return fsync_folder(staged.anel.get(), staging_folder);
}

/// Moves the new output files into the backup, one rotation at a time. Each file is added to the old manifest without
/// any rounds. If we are interrupted, the old ledger is still valid and treats the new files as trailing text.
Result<void> rotate_old_backup(const std::filesystem::path& backup, const Folders& staged) {
    std::optional old = ANEL_TRY(open_to_read(backup));
    const auto end = ANEL_TRY(old_end(old->view()));
    const auto newest = old->output.newest().number;
    const auto old_ledger = std::move(old->folders.anel);
    old.reset();
    const auto manifest = ANEL_TRY(read_manifest(staged.anel.get()));
    for (auto next : manifest) {
        if (next.number <= newest) continue;
        ANEL_TRY(move_in(staged, rotated_name(next.number - 1)));
        ANEL_TRY(move_in(staged, archive_name(next.number - 1)));
        ANEL_TRY(create_file(staged.data.get(), waiting_name(next), {.kind = "backup", .what = output_name}, {}));
        next.segment = end.segment.next().value;
        next.base_round = end.at.round.value;
        next.base_sequence = end.at.sequence;
        ANEL_TRY(write_manifest_entry(old_ledger.get(), next));
        ANEL_TRY(rename_durably(staged, waiting_name(next), output_name));
    }
    return move_in(staged, output_name);
}

/// Updates the segment counters to include the appended records, because the next update rolls back to these counters.
Result<void> count_appended_records(const Folders& staged) {
    const auto ledger = ANEL_TRY(LedgerFile::open(staged, false));
    if (!ledger) return failure(ErrorCode::ledger_damaged, fmt::format("{}/ledger is missing", staging_folder));
    const LedgerView view{staged, *ledger, ANEL_TRY(this_boot())};
    const auto untrimmed = ANEL_TRY(find_untrimmed_journal(view));
    for (JournalWalk walk{view, untrimmed.lowest}; untrimmed.newest.value != 0 && !walk.at_newest();) {
        Segment& segment = *ANEL_TRY(walk.next());
        const auto name = std::to_string(segment.number().value);
        const auto file = ANEL_TRY(open_existing(staged.journal.get(), name, O_RDWR));
        const auto slots = ANEL_TRY(segment.slots());
        const bool is_final = segment.final_slots().has_value();
        if (slots != segment.durable() || segment.sealed() != is_final || segment.is_partial_copy() == is_final)
            ANEL_TRY(write_all(file.get(), {counter_page_for(segment, slots)}, 0, "backup.write", name));
        if (sys::fdatasync(file.get()) != 0) return sync_failure(name, errno);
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
    const auto folders = ANEL_TRY(open_folder_to_read(backup));
    const int data = folders.data.get();
    // Proceed only if the folder is still marked as a backup. Otherwise, it has become a live data folder, and leftover
    // staging files must not be applied to it.
    if (ANEL_TRY(is_committed(folders, ledger_folder)) && ANEL_TRY(is_named(data, staging_folder))) {
        const bool is_staged = ANEL_TRY(is_committed(folders, staging_folder));
        ANEL_TRY(is_staged ? roll_forward(backup) : roll_back(backup, text));
        ANEL_TRY(is_staged ? rename_durably(folders, staging_folder, unfinished_ledger)
                           : remove_ledger(folders, staging_folder));
    }
    // `.anel` does not exist between the two renames below. `anel repair --adopt` swaps ledgers in the same way.
    if (ANEL_TRY(is_committed(folders, unfinished_ledger))) {
        ANEL_TRY(fsync_folder(data, "the backup"));
        if (ANEL_TRY(is_committed(folders, ledger_folder))) {
            ANEL_TRY(remove_ledger(folders, replaced_ledger));
            ANEL_TRY(rename_durably(folders, ledger_folder, replaced_ledger));
        }
        if (!ANEL_TRY(is_named(data, ledger_folder)))
            ANEL_TRY(rename_durably(folders, unfinished_ledger, ledger_folder));
    }
    if (!ANEL_TRY(is_committed(folders, ledger_folder))) return {};
    return remove_ledger(folders, replaced_ledger);
}

}  // namespace

Result<bool> is_committed(const Folders& folders, const char* ledger) {
    return is_named(folders.data.get(), fmt::format("{}/{}", ledger, name_of(Marker::backup)));
}

bool has_no_links(int error) { return error == EPERM || error == EOPNOTSUPP || error == ENOSYS || error == EXDEV; }

Result<Folders> open_staged_ledger(const std::filesystem::path& backup) {
    auto staged = ANEL_TRY(open_folder_to_read(backup));
    ANEL_TRY(make_inner_folders(staged, staging_folder));
    return staged;
}

Result<void> settle_update(const std::filesystem::path& backup) { return settle(backup, CutText::dropped); }

Result<void> settle_restored_backup(const std::filesystem::path& backup) {
    auto folders = ANEL_TRY(open_folder_to_read(backup));
    const bool has_ledger = ANEL_TRY(is_committed(folders, ledger_folder));
    if (!has_ledger && !ANEL_TRY(is_committed(folders, unfinished_ledger))) return {};
    ANEL_TRY(check_folder_version(folders));
    ANEL_TRY(take_exclusive_folder_lock(folders.data.get(), folders));
    if (has_ledger) ANEL_TRY(make_inner_folders(folders));
    return settle(backup, CutText::kept);
}

}  // namespace anel
