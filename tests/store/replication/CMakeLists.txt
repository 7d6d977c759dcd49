# Tests of the replicated ledger. The unit tests have a log in memory, and the others three real NATS servers, which are killed,
# frozen and replaced. The tests that cut the power or the network of a whole machine need root.
if(with_nats)
  set(with_libnats https_test.cpp nats_text_test.cpp slow_nats_test.cpp)
endif()
anel_unit_program(unit_replication diverged_log_test.cpp growing_timeout_test.cpp key_sync_test.cpp log_ledger_test.cpp
                  migrate_test.cpp refetch_test.cpp replica_startup_test.cpp
                  ${with_libnats} IN_MEMORY USES store_replication ledger_fixtures $<TARGET_NAME_IF_EXISTS:store_nats>)
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND ${in_memory} $<TARGET_FILE:unit_replication>)
anel_test(failover TIER full PACKAGES nats-server)
anel_test(server_settings TIER full)
anel_test(sync TIER full PACKAGES socat)
anel_test(logins TIER full PACKAGES iproute2)
anel_test(consumers TIER full NEEDS reader_driver)
anel_test(empty_folder TIER full)
anel_test(probes TIER full)
anel_test(idempotency TIER full)
anel_test(strict_mode TIER full)
anel_test(cursors TIER full)
anel_test(node_ids TIER full)
anel_test(leaf_node TIER full)
anel_test(power TIER full PACKAGES filesystems iproute2)
anel_test(partition TIER full NEEDS virtual_network PACKAGES iproute2)
anel_test(error_hints TIER full PACKAGES filesystems iproute2)
foreach(name Routes Clock FailedServers SlowServers OwnDisk)
  anel_test(gray_failures.${name} TIER full NEEDS virtual_network slow_syncs stepped_clock PACKAGES gray
            COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/gray_failures_test.py -v ${name})
endforeach()
anel_test(campaign TIER release NEEDS virtual_network stepped_clock PACKAGES gray
          COMMAND env ANEL_TURNS=100 ${python} ${CMAKE_CURRENT_SOURCE_DIR}/campaign_test.py -v)
anel_test(high_latency TIER release PACKAGES iproute2)
anel_test(cluster_changes TIER release)
anel_test(upgrade TIER release)
anel_test(operator TIER release)
