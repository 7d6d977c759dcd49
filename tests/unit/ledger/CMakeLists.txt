# Unit tests of the ledger on real files, each in a folder of its own below the temporary one.
add_executable(test_ledger
  test_main.cpp
  test_audit.cpp
  test_bid_files.cpp
  test_checkpoint.cpp
  test_codec.cpp
  test_crash.cpp
  test_disk_faults.cpp
  test_durable_end.cpp
  test_finished_files.cpp
  test_folder.cpp
  test_freeing.cpp
  test_key_files.cpp
  test_ledger.cpp
  test_register_files.cpp
  test_order.cpp
  test_power_cut.cpp
  test_outside.cpp
  test_processes.cpp
  test_reboot.cpp
  test_rotation.cpp
  test_rotation_names.cpp
  world/book.cpp
  world/power_cut.cpp
  world/site.cpp
  world/volume_record.cpp
  test_repair.cpp
  world/world.cpp)
target_link_libraries(test_ledger PRIVATE ring_inspect fail_points Boost::unit_test_framework)
target_compile_definitions(test_ledger PRIVATE BOOST_TEST_DYN_LINK)
# Each call of a whole life dies, fails or loses its power: minutes of it, and hours under a sanitizer, which sees the
# same code in the other suites. So these have a label that the sanitizers' runs leave out.
set(exhaustive a_crash,after_a_power_cut,disk_faults)
string(REPLACE "," ":!" others "!${exhaustive}")
add_test(NAME ledger COMMAND test_ledger --color_output=no --run_test=${others})
add_test(NAME ledger.exhaustive COMMAND test_ledger --color_output=no --run_test=${exhaustive})
set_tests_properties(ledger PROPERTIES LABELS unit TIMEOUT 600)
set_tests_properties(ledger.exhaustive PROPERTIES LABELS exhaustive TIMEOUT 900)
set_tests_properties(ledger ledger.exhaustive PROPERTIES
  # tsan waits a second at each exit of a process unless told otherwise.
  # One seed, so that a run tells of the code and not of the seed; others by hand (docs/TESTING.md).
  ENVIRONMENT "TSAN_OPTIONS=atexit_sleep_ms=0;ANEL_SEED=1732886394")
