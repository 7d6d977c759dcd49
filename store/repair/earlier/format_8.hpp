// Migrates a ledger of format 8 (versions 1.0 to 1.3) in place. It has today's layout, so only its headers change, and
// it keeps its id.
#pragma once

#include "common/files/data_folder/folders.hpp"

namespace anel {

struct Migration {
    bool was_replica = false;  ///< its stream on NATS cannot be continued, so it has to be adopted as a standalone ring
};

/// Returns what migrate_format_8() would do, or nullopt if the folder has no ledger of format 8.
/// Fails with `io_failed`.
Result<std::optional<Migration>> plan_migration(const Folders& folders);

/// Also migrates the ledgers that an interrupted backup or repair has left. It can be interrupted and run again.
/// The caller must hold the folder's exclusive lock.
/// Fails with `folder_unusable` if a node is running, or with `disk_full`, `io_failed` or `sync_failed`.
Result<void> migrate_format_8(Folders folders);

}  // namespace anel
