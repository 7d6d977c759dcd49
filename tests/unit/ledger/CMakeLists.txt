# Unit tests of the ledger on real files, each in a folder of its own below the temporary one.
add_executable(unit_ledger
  main.cpp
  audit_test.cpp
  bid_files_test.cpp
  checkpoint_test.cpp
  codec_test.cpp
  crash_test.cpp
  disk_faults_test.cpp
  durable_end_test.cpp
  finished_files_test.cpp
  folder_test.cpp
  freeing_test.cpp
  key_files_test.cpp
  ledger_test.cpp
  register_files_test.cpp
  order_test.cpp
  power_cut_test.cpp
  outside_test.cpp
  processes_test.cpp
  reboot_test.cpp
  rotation_test.cpp
  rotation_names_test.cpp
  world/book.cpp
  world/power_cut.cpp
  world/site.cpp
  world/volume_record.cpp
  repair_test.cpp
  world/world.cpp)
target_link_libraries(unit_ledger PRIVATE ring_inspect fail_points Boost::unit_test_framework)
target_compile_definitions(unit_ledger PRIVATE BOOST_TEST_DYN_LINK)
# Each call of a whole life dies, fails or loses its power: minutes of it, and hours under a sanitizer, which sees the
# same code in the other suites. So these have a label that the sanitizers' runs leave out.
set(exhaustive a_crash,after_a_power_cut,disk_faults)
string(REPLACE "," ":!" others "!${exhaustive}")
add_test(NAME ledger COMMAND unit_ledger --color_output=no --run_test=${others})
add_test(NAME ledger.exhaustive COMMAND unit_ledger --color_output=no --run_test=${exhaustive})
set_tests_properties(ledger PROPERTIES LABELS unit TIMEOUT 600)
set_tests_properties(ledger.exhaustive PROPERTIES LABELS exhaustive TIMEOUT 900)
set_tests_properties(ledger ledger.exhaustive PROPERTIES
  # tsan waits a second at each exit of a process unless told otherwise.
  # One seed, so that a run tells of the code and not of the seed; others by hand (docs/TESTING.md).
  ENVIRONMENT "TSAN_OPTIONS=atexit_sleep_ms=0;ANEL_SEED=1732886394")
