# Tests the ledger, and the features that work on its folder, on real files. Each test uses its own temporary folder.
add_executable(unit_ledger
  ${unit}/retention/archive_test.cpp
  ${unit}/repair/verify_test.cpp
  ${unit}/backup/backup_update_test.cpp
  ${unit}/erasure/erasure_test.cpp
  checkpoint_test.cpp
  codec_test.cpp
  crash_test.cpp
  descriptors_test.cpp
  discarded_text_test.cpp
  disk_faults_test.cpp
  durable_file_test.cpp
  rotated_files_test.cpp
  folder_test.cpp
  ${unit}/retention/retention_test.cpp
  ${unit}/keys/key_files_test.cpp
  ledger_test.cpp
  register_files_test.cpp
  sync_order_test.cpp
  power_cut_test.cpp
  external_changes_test.cpp foreign_text_test.cpp
  processes_test.cpp
  ${unit}/reading/reading_test.cpp
  reboot_test.cpp
  rotation_test.cpp
  rotation_renames_test.cpp
  ${unit}/repair/salvage_test.cpp
  spares_test.cpp
  fixtures/expected_ledger.cpp
  fixtures/recording_disk.cpp
  fixtures/recovery_fixture.cpp
  ${unit}/repair/repair_test.cpp
  fixtures/ledger_helpers.cpp
  lost_page_cache_test.cpp)
target_link_libraries(unit_ledger PRIVATE store fail_points simulated_disk)
list(APPEND in_memory $<TARGET_FILE:unit_ledger>)
set(cases --run_test=!crashes:!power_cuts:!disk_faults:!@backups:!@updates)
foreach(folder ledger backup erasure keys reading repair retention)
  anel_test(${folder} SANITIZED ASAN TSAN COMMAND ${in_memory} ${cases} -- tests/unit/${folder}/)
endforeach()
anel_test(ledger.on_disk TIER full COMMAND unit_ledger ${cases})
# Each call of a whole life dies, fails or loses its power. A sanitizer would take hours, and sees the same code above.
set(sweeps --run_test=crashes,power_cuts,disk_faults:!@adopted)
anel_test(ledger.sampled_faults COMMAND env ANEL_SAMPLE=10 ${in_memory} ${sweeps})
anel_test(ledger.crashes TIER full COMMAND ${in_memory} --run_test=crashes)
anel_test(ledger.power_cuts TIER full COMMAND ${in_memory} --run_test=power_cuts:!@adopted)
anel_test(ledger.disk_faults TIER full COMMAND ${in_memory} --run_test=disk_faults)
anel_test(ledger.power_cuts_after_adoption TIER release COMMAND ${in_memory} --run_test=@adopted)
# The ring goes on at each step of a backup.
anel_test(retention.backups SANITIZED ASAN TSAN COMMAND ${in_memory} --run_test=@backups)
# The power fails, or the disk is full, at each step of an update of a backup.
anel_test(backup.updates TIER full COMMAND ${in_memory} --run_test=@updates)
