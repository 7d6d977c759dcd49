// `anel backup` copies a consistent snapshot of a ledger, even while the ring is running.
#pragma once

#include <filesystem>

#include "store/backup/hold.hpp"
#include "store/repair/repair.hpp"

namespace anel {

struct BackupReport {
    Round last_round;
    Sequence last_sequence;
    std::uint64_t output_bytes = 0;
    bool is_of_replica = false;              ///< the source is a replica, or a backup of one
    VerifyReport check;                      ///< the backup's verification; covers only the new part after an update
    std::optional<Sequence> updated_from{};  ///< the last message before the update; unset for a new backup
    std::vector<std::string> replaced{};     ///< missing or damaged files that the update copied again
    std::vector<std::string> damage{};       ///< problems with old files that could not be repaired from the source
    std::optional<IndexEntry> last_entry{};  ///< the last round's entry, if the journal has that round
    bool is_unchanged = false;               ///< the update had nothing to copy
    std::string unlisted{};                  ///< why the list of copies lacks a new backup, if it does

    /// Whether the backup's text is complete and unmodified.
    [[nodiscard]] bool is_intact() const { return check.has_all_text(); }
};

/// Returns the `modified_externally` error to report when a copy of `folder` fails verification.
[[nodiscard]] std::unexpected<Error> damaged_copy_error(const std::filesystem::path& folder);

/// Copies all decided rounds into `target`, which must be new or empty. If this is interrupted, call it again.
/// Use restore() before starting a ring from the backup. Fails like update_backup(), but reports damaged text instead.
Result<BackupReport> backup(const std::filesystem::path& folder, const std::filesystem::path& target,
                            const Progress& progress = no_progress);

struct UpdateOptions {
    bool verifies = false;
    bool accepts_move = false;   ///< follow a restored or adopted ledger even if the backup names another data folder
    BackupHold* hold = nullptr;  ///< if set, it follows the backup. The caller finishes it
};

/// Adds all newly durable rounds to the backup in `target`, or creates a backup if `target` is new or empty. The backup
/// stays restorable throughout, and keeps files that retention has deleted from `folder` (docs/internals/decisions/0062). New
/// data is always verified. Old files are checked only by size, unless `verifies` is set. A restore or an adoption that has
/// kept all of the backup's messages does not end it.
///
/// Fails with `bad_configuration` or `folder_unusable` if the target is in use or belongs to a different ledger or
/// history, and with `modified_externally` if the new data is damaged or deleted. May also fail with `disk_full`,
/// `io_failed` or `sync_failed`.
/// Also fails like open_to_read() for either folder, or with `try_again` if the source was just replaced, or is a
/// replica that is behind the backup.
Result<BackupReport> update_backup(const std::filesystem::path& folder, const std::filesystem::path& target,
                                   const Progress& progress = no_progress, const UpdateOptions& options = {});

}  // namespace anel
