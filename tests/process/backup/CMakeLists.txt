# Tests of backups and restores.
set(backup ${python} ${CMAKE_CURRENT_SOURCE_DIR}/backup_test.py --verbose --failfast)
anel_test(backup SANITIZED COMMAND ${backup} Update)
anel_test(backup_side_files SANITIZED COMMAND ${backup} SideFiles)
anel_test(restore SANITIZED COMMAND ${backup} Incomplete)
anel_test(backup_killed TIER full PACKAGES strace COMMAND ${PROJECT_SOURCE_DIR}/tests/unit/in_memory.sh ${backup} Killed)
anel_test(hold SANITIZED)
anel_test(restore_disk TIER full)
anel_test(backup_shares TIER release PACKAGES shares)
