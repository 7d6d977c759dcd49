// `anel restore`: turns a backup into a data folder, completely or not at all.
//
// The backup is only read. It is copied file by file, and everything else happens to the copy: an interrupted update is
// settled, all text is checked, and the ledger is adopted. Until then the marker `unfinished` keeps nodes out. It stays after
// a failure, because on an empty folder a node would begin a new log.
#pragma once

#include "ring/services/inspect/repair.hpp"

namespace anel {

struct RestoreOptions {
    std::filesystem::path backup;
    std::filesystem::path folder;  ///< new, empty, or left by a restore that has not finished
    bool accept_loss = false;
    bool as_replica = false;  ///< leaves the ledger as it is, for a node that rejoins its replicated log
    Progress progress = no_progress;
    std::function<void()> copied = [] {};  ///< may give the copy to another user; no data folder is entered meanwhile
};

/// @return what was found in the copy. `folder_unusable`: there is no backup, or the folder is not empty or is in use.
/// `modified_externally`, `ledger_damaged`: the backup is incomplete. `disk_full`, `io_failed`, `sync_failed`.
[[nodiscard]] Result<RepairReport> restore(const RestoreOptions& options);

}  // namespace anel
