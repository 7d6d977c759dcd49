# Optional: copies a ledger for the commands backup, restore and migrate. Verify and repair also need a backup's list of
# contents and the recovery of an interrupted update, so those two are in ../repair.
target_sources(ring_extras PRIVATE
  backup.cpp backup_archives.cpp backup_healing.cpp backup_staging.cpp backup_unchanged.cpp backup_update.cpp claim.cpp
  copy_steps.cpp hold.cpp migrate.cpp restore.cpp restore_limit.cpp)
target_sources(anel PRIVATE commands/backup.cpp commands/migrate.cpp commands/restore.cpp)
