# Tests each module of the core on its own, and then complete nodes with an instant network and an in-memory ledger.
find_package(nlohmann_json REQUIRED)
add_executable(unit_core plain_text_test.cpp clients_recovery_test.cpp session_epochs_test.cpp bounds_test.cpp calling_test.cpp
               clients_test.cpp clients_errors_test.cpp election_test.cpp exclusions_test.cpp group_commit_test.cpp output_format_test.cpp
               partition_test.cpp remote_ledger_test.cpp ring_disk_full_test.cpp ring_timeout_test.cpp ring_rotation_test.cpp
               ring_modes_test.cpp ring_test.cpp ring_token_test.cpp round_builder_test.cpp races_test.cpp sessions_test.cpp
               fairness_test.cpp slow_ledger_test.cpp token_lap_test.cpp token_parking_test.cpp token_results_test.cpp
               token_waking_test.cpp unusual_encoding_test.cpp idempotency_test.cpp idempotency_table_test.cpp)
if(ANEL_SANITIZE)
  set_target_properties(unit_core PROPERTIES UNITY_BUILD_BATCH_SIZE 10)  # with more, the compiler needs 2 GiB
endif()
target_link_libraries(unit_core PRIVATE ring_core nlohmann_json::nlohmann_json)
anel_test(core SANITIZED ASAN COMMAND unit_core)
anel_test(core.million_sessions TIER full COMMAND unit_core --run_test=bounds/a_million*)
