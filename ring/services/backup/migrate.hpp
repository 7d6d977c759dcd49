// `anel migrate` moves a stopped ring to several machines. The source and its replicas are never writable at the same
// time (docs/decisions/0034).
#pragma once

#include <filesystem>
#include <vector>

#include "ring/services/backup/backup.hpp"

namespace anel {

struct MigrationReport {
    BackupReport copy;  ///< applies to every target
    /// The source was itself a copy or a replica, so its ledger may still be in use elsewhere. The targets therefore
    /// got a new ledger, as with `anel repair --adopt`.
    bool is_adopted = false;
    /// An earlier call had completed everything except enabling the targets. The other fields are unset in this case.
    bool was_copied_before = false;
};

/// Copies `folder` to each target, and then marks it as moved. Until then, no node can start on a target. Only the
/// first target may create the replicated log. After a failure or interruption, call this again with the same targets.
///
/// Fails before copying with `folder_unusable` if a node is running or the folder is moved or unfinished, and with
/// `bad_configuration` if a target is not empty. Fails with `modified_externally` if a copy does not pass its audit.
/// @param targets  must not be empty
[[nodiscard]] Result<MigrationReport> migrate(const std::filesystem::path& folder,
                                              const std::vector<std::filesystem::path>& targets,
                                              const Progress& progress = no_progress);

}  // namespace anel
