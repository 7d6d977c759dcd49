# Tests of the ledger, on real files. The tests of the store share its fixtures.
add_library(ledger_fixtures STATIC fixtures/expected_ledger.cpp fixtures/ledger_helpers.cpp fixtures/recording_disk.cpp
                                   fixtures/recovery_fixture.cpp)
target_link_libraries(ledger_fixtures PUBLIC store fail_points simulated_disk Boost::unit_test_framework)
anel_compile(test ledger_fixtures)

anel_unit_program(unit_ledger . IN_MEMORY USES ledger_fixtures)
set(ledger ${in_memory} $<TARGET_FILE:unit_ledger>)
set(cases --run_test=!crashes:!power_cuts:!disk_faults)
anel_test(unit SANITIZED ASAN TSAN COMMAND ${ledger} ${cases})
anel_test(unit.on_disk TIER full COMMAND unit_ledger ${cases})
# Each call of a whole life dies, fails or loses its power. A sanitizer would take hours, and sees the same code above.
anel_test(unit.sampled_faults COMMAND env ANEL_SAMPLE=10 ${ledger} --run_test=crashes,power_cuts,disk_faults:!@adopted)
anel_test(unit.crashes TIER full COMMAND ${ledger} --run_test=crashes)
anel_test(unit.power_cuts TIER full COMMAND ${ledger} --run_test=power_cuts:!@adopted)
anel_test(unit.disk_faults TIER full COMMAND ${ledger} --run_test=disk_faults)
anel_test(unit.power_cuts_after_adoption TIER release COMMAND ${ledger} --run_test=@adopted)

anel_test(external_changes LONG SANITIZED)
anel_test(folder_kinds LONG)
anel_test(page_sizes NEEDS large_pages)  # a sanitizer has an mmap of its own
anel_test(disk_errors TIER full SANITIZED)
anel_test(full_disk TIER full SANITIZED PACKAGES filesystems)
anel_test(journal TIER full SANITIZED)
anel_test(lost_volume TIER full SANITIZED PACKAGES filesystems)
anel_test(permissions)
anel_test(power_cut_risk TIER full SANITIZED PACKAGES filesystems)
anel_test(rollback TIER full SANITIZED)
anel_test(rotation TIER full SANITIZED)
anel_test(vm_share TIER full SANITIZED PACKAGES bindfs)
anel_test(fencing TIER release SANITIZED)

add_library(large_pages MODULE large_pages.c)
target_link_libraries(large_pages PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(large_pages PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
