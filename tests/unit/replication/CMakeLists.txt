# Tests the replicated ledger, with an in-memory log and replicas on real files.
add_executable(unit_replication log_ledger_test.cpp key_sync_test.cpp replica_startup_test.cpp ../ledger/fixtures/ledger_helpers.cpp)
target_link_libraries(unit_replication PRIVATE store_replication fail_points)
anel_test(replication TIER full SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_replication>)
target_sources(unit_replication PRIVATE growing_timeout_test.cpp migrate_test.cpp diverged_log_test.cpp refetch_test.cpp)
if(with_nats)
  target_sources(unit_replication PRIVATE https_test.cpp nats_text_test.cpp slow_nats_test.cpp)
  target_link_libraries(unit_replication PRIVATE store_nats)
endif()
