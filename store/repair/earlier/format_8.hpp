// Migrates a ledger of format 8 (versions 1.0 to 1.3) in place. It has today's layout, so only its headers change, and
// it keeps its id.
#pragma once

#include "ring/ledger/data_folder.hpp"

namespace anel {

/// Whether the folder has a ledger of format 8. Fails with `io_failed`.
Result<bool> needs_migration(const Folders& folders);

/// Also migrates the ledgers that an interrupted backup or repair has left. It can be interrupted and run again.
/// The caller must hold the folder's exclusive lock.
/// Fails with `folder_unusable` if a node is running, or with `disk_full`, `io_failed` or `sync_failed`.
Result<void> migrate_format_8(DataFolder folders);

}  // namespace anel
