# Rings whose ledger three real NATS servers store; nodes and servers are killed, frozen and replaced. Whole machines
# lose their power, or are cut off the network: only root can do that.
anel_test(engine TIER full TIMED PACKAGES nats-server)
anel_test(servers TIER full)
anel_test(reading TIER full)
anel_test(retention TIER full NEEDS driven_reader)
anel_test(damage TIER full)
anel_test(signing TIER full)
anel_test(keys TIER full COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/keys_test.py -v Keys)
anel_test(keys.slow TIER release COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/keys_test.py -v Slow)
anel_test(probes TIER full)
anel_test(modes TIER full)
anel_test(cursors TIER full)
anel_test(power TIER full PACKAGES filesystems iproute2)
anel_test(machines TIER full NEEDS engine_wires PACKAGES iproute2)
anel_test(night TIER full PACKAGES filesystems iproute2)
foreach(name Routes Clock FailedServers SlowServers OwnDisk)
  anel_test(gray.${name} TIER full TIMED NEEDS engine_wires slow_syncs stepped_clock PACKAGES gray
            COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/gray_test.py -v ${name})
endforeach()
anel_test(campaign TIER release NEEDS engine_wires stepped_clock PACKAGES gray
          COMMAND env ANEL_TURNS=100 ${python} ${CMAKE_CURRENT_SOURCE_DIR}/campaign_test.py -v)
anel_test(distance TIER release PACKAGES iproute2)
anel_test(upgrade TIER release)
anel_test(operator TIER release)

add_library(stepped_clock MODULE EXCLUDE_FROM_ALL stepped_clock.c)
set_target_properties(stepped_clock PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PREFIX "" UNITY_BUILD OFF)

# The network between the machines of machines.py.
add_executable(engine_wires EXCLUDE_FROM_ALL wires.cpp)
target_link_libraries(engine_wires PRIVATE anel_flags)
