// Internal steps of backup(), update_backup() and migrate().
#pragma once

#include <functional>

#include "common/base/progress.hpp"
#include "ring/ledger/marker.hpp"
#include "store/backup/backup.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {

// The steps that full and incremental backups share. Each copies a part of a snapshot to the ledger in `to`.

Result<void> copy_journal_file(const JournalFile& file, const Folders& to);
/// @param earlier_gaps  checksums to add, of text that the copy still has but the source has deleted
Result<void> copy_checkpoint(const LedgerSnapshot& source, const Folders& to,
                             std::span<const TextSum> earlier_gaps = {});
/// Copies the manifest and the indexes. Call this before copying the text. Retention deletes an output file before its
/// index, so every copied file then has an index.
Result<void> copy_indexes(const LedgerSnapshot& source, const Folders& to);

/// Copies the output from file `first` up to the last round, skipping deleted files.
Result<void> copy_output(const LedgerSnapshot& source, std::uint64_t first, const Folders& to,
                         const Progress& progress);

/// Copies text from the journal for any rounds that the ring had not fully written to the output (see classify_text).
Result<void> complete_output(const LedgerSnapshot& source, const Folders& to);

/// Copies settings, keys and named readers, and then `.anel/ledger`.
Result<void> copy_rest(const LedgerSnapshot& source, const DataFolder& to);

/// Opens the ledger to back up. Fails with `folder_unusable` if a restore or migration is still filling the folder,
/// because its keys or readers may not have arrived yet.
Result<OpenedLedger> open_source(const std::filesystem::path& folder);
/// If the source is itself a backup, checks it against its list of contents. The copy gets a new list, which would not
/// reveal that files were missing or damaged.
Result<void> check_source_contents(const LedgerSnapshot& source);

enum class BackupKind {
    one_time,     ///< has all decided rounds, and reports any damage
    incremental,  ///< has only durable rounds, and accepts no damage, so that updates can build on it
};
/// Takes the snapshot that a backup of this kind copies.
Result<LedgerSnapshot> snapshot_for(BackupKind kind, OpenedLedger source);

/// Copies a ledger into an empty folder, and verifies the result.
Result<BackupReport> copy_ledger(const std::filesystem::path& folder, const std::filesystem::path& target,
                                 BackupKind kind, const Progress& progress);

/// Fails if verification found any fault in the new data. This check is strict because later updates normally do not
/// reread that data.
Result<void> check_intact(const BackupReport& report, const std::filesystem::path& folder,
                          const std::filesystem::path& target);
inline constexpr const char* new_target_hint = "keep this backup, and back up into a new folder";

/// Checks that the source has all rounds of the backup. Fails with `bad_configuration` if it has another ledger or history.
/// Also fails with `modified_externally` or `try_again`, as update_backup() does.
Result<void> check_continues(const LedgerSnapshot& source, const LedgerSnapshot& backup);

/// Opens the folder for a copy of `original`, and creates it if necessary.
Result<DataFolder> open_target(const Folders& original, const std::filesystem::path& target,
                               Intent intent = Intent::enter);
/// Makes sure that nobody can read the files in a claimed target who cannot read the original's.
void restrict_target(const Folders& original, const Folders& target);

/// Returns whether the target is a complete backup. If so, removes the claim that an interrupted create_backup() has left.
Result<bool> release_if_complete(const DataFolder& target);
/// Claims the target, fills it with copy_ledger(), and marks it as a complete backup. After a failure, the target is
/// emptied.
/// @param claimed  is called before the copy begins
Result<BackupReport> create_backup(
    const DataFolder& original, const std::filesystem::path& target, BackupKind kind, const Progress& progress,
    const std::function<void()>& claimed = [] {});

/// Creates the backup's list of contents from the report, without any file entries yet.
[[nodiscard]] BackupContents contents_for(const BackupReport& report);

struct Healed {
    std::uint64_t series = 0;
    BackupContents::Files text;         ///< the rotated files that the backup should have
    std::vector<std::string> replaced;  ///< see BackupReport
    std::vector<std::string> damage;
    std::uint64_t given_up = 0;  ///< see VerifyReport; 0 unless all text was read
    bool is_verified = true;     ///< false if damage remains that only a full check can detect
};
/// Repairs a backup's output and index files if they are missing or have the wrong size. A round can be repaired only if
/// it is still intact in the source. Also replaces plain files with the source's archives.

/// @param verifies  also read all text and replace corrupt files
Result<Healed> heal_backup(const LedgerSnapshot& source, const LedgerSnapshot& old, bool verifies,
                           const Progress& progress);
/// Whether the source has an archive with this file number.
[[nodiscard]] bool has_archive(const Folders& source, std::uint64_t number);
/// Replaces a plain file of the backup with the source's archive, if that has exactly the same text and fits on the
/// disk. The plain file is deleted only when the archive is durable, so an interruption leaves at least one of them.

/// @return whether the file was replaced
Result<bool> swap_in_archive(const OutputReader& source, const Folders& backup, const OutputFile& file);

/// If the backup already has everything that the snapshot has, and appears intact, marks it as fresh and returns the
/// report. Otherwise returns nullopt or an error, and the caller must do a full update. This checks the backup's journal
/// and side files, but only the sizes of its other files.
Result<std::optional<BackupReport>> renew_if_unchanged(const LedgerSnapshot& source, const LedgerSnapshot& old);

/// Builds the next version of a backup in its staging folder and verifies the new data, without committing.
/// @param old  the backup, whose rounds must be a prefix of the source's history
Result<BackupReport> stage_update(const LedgerSnapshot& source, const LedgerSnapshot& old, const Progress& progress);

/// Builds the report, or returns the error that stopped the verification.
Result<BackupReport> report_on(const LedgerSnapshot& source, VerifyReport check);

/// Adds a placeholder to each empty folder in `.anel`, because S3, git and zip drop empty folders. If an empty
/// `clients` folder were lost, for example, the restored ring would accept any client.
Result<void> fill_empty_folders(const Folders& copy);

/// Whether the backup grants no more access than the source, judging by the names that protect all other files.
[[nodiscard]] bool is_as_private(const Folders& source, const Folders& backup);
/// Removes any group or other permissions from the copy that the original does not grant.
void narrow_permissions(const Folders& original, const Folders& copy);

}  // namespace anel
