# Copies a ledger for `anel backup`, `restore` and `migrate`. Verify and repair also need a backup's list of contents and
# the recovery of an interrupted update, so those two are in ring/services/inspect.
add_library(ring_backup STATIC
  backup.cpp backup_archives.cpp backup_healing.cpp backup_staging.cpp backup_unchanged.cpp backup_update.cpp
  claim.cpp ledger_snapshot.cpp migrate.cpp restore.cpp restore_limit.cpp)
target_link_libraries(ring_backup PUBLIC ring_healing)
