# Tests of the protocol. The unit tests drive each module on its own, and then complete nodes with an instant network and an
# in-memory ledger.
anel_unit_program(unit_core . USES ring_core nlohmann_json::nlohmann_json)
if(ANEL_SANITIZE)
  set_target_properties(unit_core PROPERTIES UNITY_BUILD_BATCH_SIZE 10)  # with more, the compiler needs 2 GiB
endif()
anel_test(unit SANITIZED ASAN COMMAND unit_core)
anel_test(unit.million_sessions TIER full COMMAND unit_core --run_test=bounds/a_million*)

anel_test(answers SANITIZED)
anel_test(idempotency SANITIZED NEEDS failing_aneld)
anel_test(clients SANITIZED)
anel_test(cursors SANITIZED)
anel_test(fast_mode SANITIZED)
anel_test(round_trip SANITIZED)
anel_test(strict_mode SANITIZED)
anel_test(clocks TIER full PACKAGES libfaketime)  # a sanitizer has to be loaded before libfaketime
anel_test(full_key_table TIER full)  # a sanitizer multiplies the memory
anel_test(real_input TIER full SANITIZED)
anel_test(slow_lap TIER full)

if(NOT CMAKE_BUILD_TYPE STREQUAL Debug)  # it limits the CPU time of optimized code
  anel_test(large_messages)
endif()
