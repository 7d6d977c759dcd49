# Tests of rings whose ledger is stored on three real NATS servers. Nodes and servers are killed, frozen and replaced. The
# tests that cut the power or the network of a whole machine need root.
anel_test(failover TIER full PACKAGES nats-server)
anel_test(server_settings TIER full)
anel_test(sync TIER full PACKAGES socat)
anel_test(logins TIER full PACKAGES iproute2)
anel_test(reading TIER full)
anel_test(retention TIER full NEEDS reader_driver)
anel_test(consumers TIER full NEEDS reader_driver)
anel_test(damage TIER full)
anel_test(signing TIER full)
anel_test(keys TIER full COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/keys_test.py -v Keys)
anel_test(keys.slow TIER release COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/keys_test.py -v Slow)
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

add_library(stepped_clock MODULE EXCLUDE_FROM_ALL stepped_clock.c)
set_target_properties(stepped_clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PREFIX "" UNITY_BUILD OFF)

# The network between the machines of machines.py.
add_executable(virtual_network EXCLUDE_FROM_ALL virtual_network.cpp)
target_link_libraries(virtual_network PRIVATE anel_flags)
