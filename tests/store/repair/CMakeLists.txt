# Tests of repairs, and the hints that lead to them.
anel_test(unit SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_store> -- tests/store/repair/)
anel_test(nats TIER full)
set(hints ${python} ${CMAKE_CURRENT_SOURCE_DIR}/repair_hints_test.py --verbose)
anel_test(rebuild SANITIZED)
anel_test(repair_from_copy LONG SANITIZED)
anel_test(surviving_keys)
anel_test(missing_text SANITIZED)
anel_test(repair_hints TIER full SANITIZED COMMAND env ANEL_SAMPLE=5 ${hints} EveryFile Journal)
anel_test(repair_pairs TIER full NEEDS failing_disk)
anel_test(repair_hints.all TIER release COMMAND env ANEL_TURNS=5 ${hints} EveryFile EveryFileInClassic)
anel_test(repair_pairs.all TIER release NEEDS failing_disk
          COMMAND env ANEL_PAIRS=500 ${python} ${CMAKE_CURRENT_SOURCE_DIR}/repair_pairs_test.py --verbose)

add_library(failing_disk MODULE failing_disk.c)
set_target_properties(failing_disk PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
