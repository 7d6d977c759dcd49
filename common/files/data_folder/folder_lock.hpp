// Prevents repairs and nodes from running at the same time. Each node holds a shared lock on the data folder, and a
// repair holds an exclusive lock.
//
// Locking never blocks. On a conflict, the error identifies the holder. The kernel releases the lock when its process
// exits for any reason, but a paused process keeps it. This matters for `anel repair --adopt`: a paused node that
// resumed after the repair would overwrite the new ledger's first messages.
#pragma once

#include "common/files/data_folder/folders.hpp"

namespace anel {

/// Holds the shared lock for as long as `locked` is open. Fails with `folder_unusable` while a repair is running.
Result<void> share_folder_lock(const Handle& locked, const Folders& folders);

/// Holds the exclusive lock for as long as `locked` is open. On a conflict, fails with `folder_unusable` and lists the
/// holders.
Result<void> take_exclusive_folder_lock(const Handle& locked, const Folders& folders);

}  // namespace anel
