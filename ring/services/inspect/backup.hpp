// `anel backup`: copies a whole ledger as it is at one moment. The ring may be running.
#pragma once

#include <filesystem>

#include "ring/services/inspect/repair.hpp"

namespace anel {

struct BackupReport {
    std::optional<Round> checkpoint;  ///< the journal of the copy begins with it; none: it begins with round 1
    std::uint64_t segments = 0;
    Round last_round;
    Sequence last_sequence;
    std::uint64_t output_bytes = 0;
    bool is_of_replica = false;  ///< the folder is one machine's copy of a replicated ledger, or a backup of one
    AuditReport check;           ///< of the copy; after an update, of its new part
    std::optional<Sequence> updated_from{};  ///< the last message of the backup that was there; none: it is a new one
    std::vector<std::string> replaced{};     ///< old files that an update found missing or damaged, and copied again
    std::vector<std::string> damage{};  ///< what is wrong with old files of which the original has no good copy either

    /// Nothing is missing or changed in the copy.
    [[nodiscard]] bool sound() const { return check.has_all_text(); }
};

/// The error for a copy of this folder that is not sound: `modified_externally`.
[[nodiscard]] tl::unexpected<Error> unsound_copy_of(const std::filesystem::path& folder);

/// Copies what the ring has decided by now into `target`, a new or an empty folder. `.anel/ledger` is copied last, so
/// that an unfinished copy is not mistaken for a ledger. Before a ring can use the copy, it needs restore().
[[nodiscard]] Result<BackupReport> backup(const std::filesystem::path& folder, const std::filesystem::path& target,
                                          const Progress& progress = no_progress);

/// Makes a backup in a new or empty `target`, or adds what has become durable since to the backup that is there. That
/// one can be restored at any moment, and keeps the files that retention has removed from `folder` (docs/decisions/0062).
/// What it adds is always sound. It checks the sizes of the old files, and with `verifies` all of their text.
///
/// `bad_configuration`, `folder_unusable`: the target is no backup of this ledger and its history, or is in use.
/// `modified_externally`: what is new is damaged, or was removed. `disk_full`, `io_failed`, `sync_failed`.
[[nodiscard]] Result<BackupReport> update_backup(const std::filesystem::path& folder,
                                                 const std::filesystem::path& target,
                                                 const Progress& progress = no_progress, bool verifies = false);

// The two steps of backup().
/// `bad_configuration` if the folder is there and not empty. A new one is no more open to others than `original`.
[[nodiscard]] Result<void> make_empty_folder(FileSystem& files, const std::filesystem::path& target,
                                             const std::filesystem::path& original);
[[nodiscard]] Result<BackupReport> copy_ledger(const std::filesystem::path& folder, const std::filesystem::path& target,
                                               const Progress& progress);

}  // namespace anel
