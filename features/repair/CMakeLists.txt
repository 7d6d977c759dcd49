# Verifies and repairs a data folder or a backup, and the commands verify, repair and reset. healing/ replaces damaged
# output with that of a backup or another replica. earlier/ opens the folders of earlier versions, and those without a ledger.
target_sources(ring_shared PRIVATE
  auto_repair.cpp backup_commit.cpp backup_contents.cpp diagnosis.cpp ledger_files.cpp new_ledger.cpp plan.cpp
  record_repair.cpp repair.cpp repair_report.cpp repairer.cpp salvage.cpp surviving_journal.cpp surviving_keys.cpp
  surviving_manifest.cpp unpack_archives.cpp
  verify/verify.cpp verify/verify_output.cpp verify/verify_report.cpp verify/verify_sessions.cpp
  healing/heal.cpp healing/heal_source.cpp healing/heal_text.cpp healing/plan_index.cpp healing/plan_text.cpp healing/rotated_copy.cpp
  earlier/format_8.cpp earlier/rebuild.cpp earlier/text_rounds.cpp)
target_sources(commands PRIVATE commands/verify.cpp)
target_sources(anel PRIVATE commands/repair.cpp commands/reset.cpp)
