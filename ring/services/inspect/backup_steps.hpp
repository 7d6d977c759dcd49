// The larger steps of backup() and update_backup(). Only the files backup*.cpp use them.
#pragma once

#include "ring/services/inspect/backup.hpp"
#include "ring/services/inspect/backup_contents.hpp"
#include "ring/services/inspect/backup_moment.hpp"
#include "ring/services/reading/durable_rounds.hpp"

namespace anel {

/// Copies the moment into an empty folder, and checks all of it.
[[nodiscard]] Result<BackupReport> copy_moment(const LedgerMoment& moment, const LedgerView& from, OutputReader& output,
                                               const std::filesystem::path& target, const Progress& progress);
/// Marks such a copy as a backup.
[[nodiscard]] Result<void> finish_backup(FileSystem& files, const Folders& original,
                                         const std::filesystem::path& target, const BackupReport& report);

/// The list for a backup with this report, so far without files.
[[nodiscard]] BackupContents contents_for(const BackupReport& report);

struct Healed {
    std::uint64_t series = 0;
    BackupContents::Files text;         ///< the rotated files that the backup should have
    std::vector<std::string> replaced;  ///< as in BackupReport
    std::vector<std::string> damage;
    bool is_verified = true;  ///< false: there is damage that only another full check would find again
};
/// Replaces the text and index files of a backup that are missing or have the wrong size, if the original has them intact.
/// @param output_end  where the backup's last round ends   @param verifies  also reads all text, and replaces what has changed
[[nodiscard]] Result<Healed> heal_backup(const LedgerView& from, OutputReader& output, DurableRounds& old,
                                         std::uint64_t output_end, bool verifies, const Progress& progress);
/// Copies the index entries of these rounds of one file. @param preferred  supplies the rounds that it has
/// @return false if some were missing
[[nodiscard]] Result<bool> copy_entries(const LedgerView& from, const OutputFile& file, Round first, Round last,
                                        const Folders& to, DurableRounds* preferred = nullptr);

/// Builds the next state of a backup in its staging folder, and checks what is new. Nothing is committed.
/// @param old  the rounds of that backup, which the moment is known to continue
[[nodiscard]] Result<BackupReport> stage_update(const LedgerMoment& moment, const LedgerView& from,
                                                OutputReader& output, DurableRounds& old, const Progress& progress);

/// Fails with the error that ended the check, if there is one.
[[nodiscard]] Result<BackupReport> report_on(const LedgerMoment& moment, const LedgerView& from, AuditReport check);

/// Puts a file into each empty folder in `.anel`, because S3, git and zip drop those. Without an empty `clients`, for
/// example, the restored ring would serve everybody.
[[nodiscard]] Result<void> fill_empty_folders(FileSystem& files, const Folders& copy);

/// Makes the folder, its text and its ledger no more open to others than they are in the original.
void narrow_rights(const Folders& original, const Folders& copy);

}  // namespace anel
