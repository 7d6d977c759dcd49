# For programs that work on a ledger without being a node: verify, repair and backup.
add_library(ring_inspect STATIC
  audit.cpp
  audit_output.cpp
  audit_report.cpp
  audit_sessions.cpp
  backup.cpp
  backup_commit.cpp
  backup_contents.cpp
  backup_healing.cpp
  backup_moment.cpp
  backup_staging.cpp
  backup_update.cpp
  ledger_files.cpp
  migrate.cpp
  new_ledger.cpp
  repair.cpp
  repair_report.cpp
  restore.cpp
  unpack_archives.cpp)
target_link_libraries(ring_inspect PUBLIC ring_core ring_keys ring_reading)
