// Keeps repairs and nodes apart: each node holds a shared lock on the data folder, a repair an exclusive one.
//
// Nobody waits for this lock; a process that does not get it reports which process has it. The kernel releases it when
// its process ends, however that happens, and a paused process keeps it. `anel repair --adopt` relies on that: a node
// that still ran would write its next round where the new ledger begins.
#pragma once

#include "ring/os/folder.hpp"

namespace anel {

/// Holds the shared lock for as long as `fd` is open. `folder_unusable` while a repair is running.
[[nodiscard]] Result<void> share_folder_lock(int fd, const Folders& folders);

/// Holds the exclusive lock for as long as `fd` is open. `folder_unusable`, with the processes that have the lock.
[[nodiscard]] Result<void> take_folder_lock_alone(int fd, const Folders& folders);

}  // namespace anel
