// `anel migrate` moves a stopped ring to several machines. The source and its replicas are never writable at the same
// time (docs/internals/decisions/0034).
#pragma once

#include <filesystem>
#include <vector>

#include "store/backup/backup.hpp"

namespace anel {

struct MigrationReport {
    BackupReport copy;  ///< describes the copied ledger, which is the same in every target
    /// True if the targets were given a new ledger id, as with `anel repair --adopt`. This happens when the source is
    /// itself a copy or a replica, because its ledger may still be in use elsewhere.
    bool is_adopted = false;
    /// True if an interrupted call had already made the copies, so this call only removed their `unfinished` markers.
    /// The other fields are unset in this case.
    bool was_copied_before = false;
};

/// Copies `folder` to each target, and then marks `folder` as moved. Until then, no node can start on a target. Only
/// the first target may create the replicated log. After a failure or interruption, call this again with the same
/// targets.
///
/// Fails before copying with `folder_unusable` if a node is running, the folder is moved or unfinished, or a
/// target is not empty. Fails with `modified_externally` if a copy does not pass verification.
/// Also fails with `disk_full`, `io_failed` or `sync_failed`, or like open_to_read() or repair().
/// @param targets  must not be empty
Result<MigrationReport> migrate(const std::filesystem::path& folder, const std::vector<std::filesystem::path>& targets,
                                const Progress& progress = no_progress);

}  // namespace anel
