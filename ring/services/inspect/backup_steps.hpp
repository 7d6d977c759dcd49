// The larger steps of backup() and update_backup(). Only the files backup*.cpp use them.
#pragma once

#include "ring/services/inspect/backup.hpp"
#include "ring/services/inspect/backup_moment.hpp"
#include "ring/services/reading/durable_rounds.hpp"

namespace anel {

/// Copies the moment into an empty folder, and checks all of it.
[[nodiscard]] Result<BackupReport> copy_moment(const LedgerMoment& moment, const LedgerView& from, OutputReader& output,
                                               const std::filesystem::path& target, const Progress& progress);
/// Marks such a copy as a backup.
[[nodiscard]] Result<void> finish_backup(FileSystem& files, const Folders& original,
                                         const std::filesystem::path& target, const BackupReport& report);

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
