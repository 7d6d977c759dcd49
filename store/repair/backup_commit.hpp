// Commits `anel backup --update`, and recovers from an interrupted update (docs/internals/decisions/0062).
//
// An update builds a complete new `.anel` in the staging folder, along with any new output files. Creating the `backup`
// marker there commits the update. Until then, the old backup's files are only appended to.
//
// A file must not be open while it is renamed, replaced or deleted. SMB rejects the operation, and NFS and FUSE keep
// the file under a hidden name, which prevents deleting its folder.
#pragma once

#include "ring/ledger/snapshot.hpp"

namespace anel {

/// The subfolder of the backup in which an update is prepared.
inline constexpr const char* staging_folder = ".anel.update";
/// The temporary name of the old `.anel` after it has been replaced and before it is deleted.
inline constexpr const char* replaced_ledger = ".anel.replaced";
/// The temporary name of an output file on its way from the staging folder into the backup.
inline constexpr const char* moving_output = ".output.update";

/// A file of the journal, as a copy of the snapshot must have it.
struct JournalFile {
    std::string name;
    File file;
    std::uint64_t bytes = 0;  ///< the end of the snapshot's last record in it
    Bytes counters;           ///< the first page
    Bytes header;             ///< never changes, so two files with the same header begin with the same records
    bool is_reused = false;   ///< the original may have older text after its records
};

/// Fails like LedgerSnapshot::walk_journal().
Result<std::vector<JournalFile>> journal_files(const LedgerSnapshot& snapshot);
/// Builds the first page of a segment or ledger file from (counter index, value) pairs.
[[nodiscard]] Bytes counter_page(std::initializer_list<std::pair<std::size_t, std::uint64_t>> counters);

/// Whether the subfolder `ledger` has the marker of a complete backup.
/// Fails with `io_failed`.
Result<bool> is_committed(const Folders& folders, const char* ledger);
/// Opens the backup so that Folders::anel refers to the staging folder. Creates any missing folders.
/// Fails like DataFolder::open() or make_folder().
Result<DataFolder> open_staged_ledger(const std::filesystem::path& backup);

/// Completes a committed update, or rolls back an uncommitted one. Safe to interrupt. Does nothing if the folder is not
/// a backup or has no pending update. The caller must hold the folder lock.
/// Fails with `disk_full`, `io_failed` or `sync_failed`, or like open_to_read() if a ledger is unusable.
Result<void> settle_update(const std::filesystem::path& backup);

/// Whether the folder is a backup that has an interrupted update, or has lost an empty folder.
/// Fails with `io_failed`.
Result<bool> is_unsettled_backup(const Folders& folders);
/// Like settle_update(), for a backup that is about to become a data folder. It saves any truncated text
/// (discarded_text.hpp), and recreates any folders that the backup has lost.
/// Fails like settle_update().
Result<void> settle_locked_backup(DataFolder folders);
/// Locks the folder and calls settle_locked_backup(), if that is needed.
/// Fails like settle_update(), or with `folder_unusable` if the backup is in use.
Result<void> settle_restored_backup(const std::filesystem::path& backup);

/// Makes the whole journal of a locked backup obsolete, so that its output.txt can be rewritten. Safe to interrupt.
/// Fails like settle_update(), or with `modified_externally` if the journal has the only intact copy of some text.
Result<void> checkpoint_backup(const DataFolder& backup, LedgerId ledger);
/// Rewrites the checkpoint without the hash of the output's end, which an erasure changes. Fails like write_checkpoint().
Result<void> forget_tail_hash(const Folders& folders, LedgerId ledger);
/// Durably deletes a backup's obsolete segments and checkpoints, and keeps no spares. Fails with `io_failed` or `sync_failed`.
Result<void> remove_before_checkpoint(const Folders& backup, LedgerId ledger);

}  // namespace anel
