# Verifies and repairs a data folder or a backup.
add_library(ring_inspect STATIC
  audit.cpp audit_output.cpp audit_report.cpp audit_sessions.cpp backup_commit.cpp backup_contents.cpp ledger_files.cpp
  new_ledger.cpp record_repair.cpp repair.cpp repair_report.cpp salvage.cpp surviving_journal.cpp surviving_manifest.cpp
  unpack_archives.cpp auto_repair.cpp)
target_link_libraries(ring_inspect PUBLIC ring_core ring_keys ring_reading)
