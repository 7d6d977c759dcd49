# Real nodes and commands on loopback. Each file says in its first line what it shows.
foreach(name addresses clients configuration doctor exact export gaps keys outside periods cursors read restart
             sequences terminal)
  anel_test(${name} SANITIZED)
endforeach()
anel_test(life SANITIZED TSAN)
anel_test(redirect SANITIZED NEEDS senders)
anel_test(send SANITIZED NEEDS senders)
anel_test(named SANITIZED NEEDS driven_reader)
anel_test(resume SANITIZED)
anel_test(mirror SANITIZED)
anel_test(first_use SANITIZED)
anel_test(forward SANITIZED)
anel_test(pages NEEDS large_pages)  # a sanitizer has an mmap of its own
anel_test(hostile SANITIZED ASAN TIMED)
anel_test(gateway SANITIZED ASAN)
anel_test(feed SANITIZED)
foreach(name admission http)
  anel_test(${name} SANITIZED TIMED)
endforeach()

# These take long, or need root.
foreach(name disk full_disk lost_volume namespaces no_ipv6 power_cut_risk real_input removal rotation share slow_link
             slow_reading)
  anel_test(${name} TIER full SANITIZED)
endforeach()
anel_test(stalls TIER full NEEDS slow_syncs)
anel_test(gateway_killed TIER full)
anel_test(retention TIER full SANITIZED)
anel_test(archives TIER full SANITIZED)
set(backup ${python} ${CMAKE_CURRENT_SOURCE_DIR}/backup_test.py --verbose --failfast)
anel_test(backup SANITIZED COMMAND ${backup} Update)
anel_test(backup_killed TIER full COMMAND ${PROJECT_SOURCE_DIR}/tests/unit/in_memory.sh ${backup} Killed)
anel_test(search TIER full SANITIZED)
anel_test(put_back TIER full SANITIZED)
anel_test(settings SANITIZED)
anel_test(privilege TIER full)  # it starts two thousand programs
anel_test(reader_locks TIER full SANITIZED)
anel_test(clocks TIER full)  # a sanitizer has to be loaded before libfaketime
anel_test(sign SANITIZED)
anel_test(editor TIER full SANITIZED)
anel_test(follow_log TIER full SANITIZED)
anel_test(resume_steps TIER full)
anel_test(outages TIER none TIMED)
anel_test(fencing TIER release SANITIZED)
foreach(name journal names)
  anel_test(${name} TIER full SANITIZED TIMED)
endforeach()
# A sanitizer multiplies the memory that these are about.
anel_test(bounds TIER full)
anel_test(large TIER full TIMED)

add_executable(senders senders.cpp)
target_link_libraries(senders PRIVATE anel_client)
anel_compile(cold senders)

add_library(large_pages MODULE large_pages.c)
set_target_properties(large_pages PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
