# Tests of the ring itself: its nodes, its ledger and its ports.
anel_test(addresses SANITIZED)
anel_test(clients SANITIZED)
anel_test(configuration SANITIZED)
anel_test(crashes)
anel_test(cursors SANITIZED)
anel_test(external_changes SANITIZED)
anel_test(fast_mode SANITIZED)
anel_test(heartbeats SANITIZED ASAN TSAN)
anel_test(hostile_input SANITIZED ASAN)
anel_test(lifecycle SANITIZED TSAN)
anel_test(link_ports SANITIZED)
anel_test(memory)  # a sanitizer has an allocator of its own
anel_test(page_sizes NEEDS large_pages)  # a sanitizer has an mmap of its own
anel_test(restart SANITIZED)
anel_test(round_trip SANITIZED)
anel_test(small_node SANITIZED NEEDS small_node)
anel_test(strict_mode SANITIZED)
anel_test(clocks TIER full PACKAGES libfaketime)  # a sanitizer has to be loaded before libfaketime
anel_test(disk_errors TIER full SANITIZED)
anel_test(full_disk TIER full SANITIZED PACKAGES filesystems)
anel_test(full_key_table TIER full)  # a sanitizer multiplies the memory
anel_test(journal TIER full SANITIZED)
anel_test(lost_volume TIER full SANITIZED PACKAGES filesystems)
anel_test(permissions)
anel_test(namespaces TIER full SANITIZED PACKAGES iproute2)
anel_test(narrow_lines TIER full PACKAGES iproute2)
anel_test(no_ipv6 TIER full SANITIZED PACKAGES iproute2)
anel_test(no_proc TIER full)  # a sanitizer needs /proc
anel_test(power_cut_risk TIER full SANITIZED PACKAGES filesystems)
anel_test(real_input TIER full SANITIZED)
anel_test(resource_limits TIER full)  # a sanitizer multiplies the memory
anel_test(rollback TIER full SANITIZED)
anel_test(rotation TIER full SANITIZED)
anel_test(slow_lap TIER full)
anel_test(stalls TIER full NEEDS slow_syncs)
anel_test(vm_share TIER full SANITIZED PACKAGES bindfs)
anel_test(fencing TIER release SANITIZED)

if(NOT CMAKE_BUILD_TYPE STREQUAL Debug)  # it limits the CPU time of optimized code
  anel_test(large_messages)
endif()

add_library(large_pages MODULE large_pages.c)
target_link_libraries(large_pages PRIVATE ${CMAKE_DL_LIBS})
set_target_properties(large_pages PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
