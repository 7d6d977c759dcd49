# Tests of a node's life: how it starts, stalls, ends and restarts.
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_programs -- tests/programs/aneld/)
anel_test(crashes)
anel_test(lifecycle SANITIZED TSAN)
anel_test(memory)  # a sanitizer has an allocator of its own
anel_test(restart SANITIZED)
anel_test(resource_limits TIER full)  # a sanitizer multiplies the memory
anel_test(stalls TIER full NEEDS slow_syncs)

# The programs as `./dev up` links them.
add_executable(aneld_without_nats $<TARGET_OBJECTS:aneld>)
target_link_libraries(aneld_without_nats PRIVATE aneld_no_nats)
add_executable(anel_without_nats $<TARGET_OBJECTS:anel>)
target_link_libraries(anel_without_nats PRIVATE anel_commands anel_no_nats)
anel_test(without_nats NEEDS aneld_without_nats anel_without_nats)
