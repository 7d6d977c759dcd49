// `anel migrate`: moves a ring that has stopped to several machines. The right to continue its ledger is moved, never
// copied (docs/decisions/0034).
#pragma once

#include <filesystem>
#include <vector>

#include "ring/services/inspect/backup.hpp"

namespace anel {

struct MigrationReport {
    BackupReport copy;  ///< all copies are alike
    /// The folder was a copy itself, or a replica. Others may still continue its ledger, so the targets have a new
    /// one that continues it, as after `anel repair --adopt`.
    bool is_adopted = false;
    /// An earlier call had done all but open the copies. The other fields are then unset.
    bool was_copied_before = false;
};

/// Makes identical copies, and then closes `folder`. Only the first copy may begin the log. If this fails or is
/// interrupted, it may be called again with the same targets. No node starts on a copy before `folder` is closed.
///
/// Nothing is copied if a node is running or the folder is closed (`folder_unusable`), or if a target is not empty
/// (`bad_configuration`). `modified_externally`: a copy is unsound.
/// @param targets  at least one
[[nodiscard]] Result<MigrationReport> migrate(const std::filesystem::path& folder,
                                              const std::vector<std::filesystem::path>& targets,
                                              const Progress& progress = no_progress);

}  // namespace anel
