# Rings whose ledger three real NATS servers store; nodes and servers are killed, frozen and replaced. Whole machines
# lose their power, or are cut off the network: only root can do that.
anel_test(engine TIER full FIGURES)
anel_test(servers TIER full)
anel_test(reading TIER full)
anel_test(retention TIER full)
anel_test(signing TIER full)
anel_test(keys TIER full COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/keys_test.py -v Keys)
anel_test(keys.slow TIER release COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/keys_test.py -v Slow)
anel_test(probes TIER full)
anel_test(cursors TIER full)
anel_test(power TIER full)
anel_test(machines TIER full)
anel_test(night TIER full)
anel_test(campaign TIER release COMMAND env ANEL_TURNS=100 ${python} ${CMAKE_CURRENT_SOURCE_DIR}/campaign_test.py -v)
anel_test(distance TIER release)
anel_test(upgrade TIER release)
anel_test(operator TIER release)

# Not a test: speed.py measures the engine with it.
anel_program_of_full(engine_append append.cpp)
target_link_libraries(engine_append PRIVATE ring_replicated fmt::fmt)

# The network between the machines of machines.py.
anel_program_of_full(engine_wires wires.cpp)
target_link_libraries(engine_wires PRIVATE anel_flags)
