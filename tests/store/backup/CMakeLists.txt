# Tests of backups and restores.
anel_test(unit SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_store> --run_test=!@updates -- tests/store/backup/)
# The power fails, or the disk is full, at each step of an update of a backup.
anel_test(unit.updates TIER full COMMAND ${in_memory} $<TARGET_FILE:unit_store> --run_test=@updates)
set(backup ${python} ${CMAKE_CURRENT_SOURCE_DIR}/backup_test.py --verbose --failfast)
anel_test(backup SANITIZED COMMAND ${backup} Update)
anel_test(backup_side_files SANITIZED COMMAND ${backup} SideFiles)
anel_test(restore SANITIZED COMMAND ${backup} Incomplete)
anel_test(backup_killed TIER full PACKAGES strace COMMAND ${in_memory} ${backup} Killed)
anel_test(hold SANITIZED)
anel_test(restore_disk TIER full)
anel_test(backup_shares TIER release PACKAGES shares)
