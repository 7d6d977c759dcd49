// `anel restore` creates a data folder from a backup. The folder is unusable until the restore has completed.
//
// The backup is never modified. It is copied file by file, and the remaining steps work on the copy: finishing or
// rolling back an interrupted update, verifying all text, and adopting the ledger. The `unfinished` marker prevents
// nodes from starting until these steps are done. If the restore fails, the marker is left in place so that a node does
// not start a new, empty log in the folder.
#pragma once

#include "ring/services/inspect/repair.hpp"

namespace anel {

struct RestoreOptions {
    std::filesystem::path backup;
    std::filesystem::path folder;  ///< must be new, empty, or left by an unfinished restore
    bool accept_loss = false;
    bool as_replica = false;  ///< keep the existing ledger, so that the node can rejoin its replicated log
    Progress progress = no_progress;
    /// A hook for changing the owner of the copied files. It runs with the permissions of the user who started the
    /// restore.
    std::function<void()> copied = [] {};
};

/// Returns the findings for the restored folder. Fails with `folder_unusable` if there is no backup, or if the folder
/// is in use or not empty. Fails with `modified_externally` or `ledger_damaged` if the backup is incomplete. May also
/// fail with `disk_full`, `io_failed` or `sync_failed`.
[[nodiscard]] Result<RepairReport> restore(const RestoreOptions& options);

}  // namespace anel
