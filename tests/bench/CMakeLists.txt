# The benchmarks, and the tests of what a message costs. Timings of a sanitized build are meaningless.
if(ANEL_SANITIZE)
  return()
endif()

# The load generator, for Anel and for the systems that it is compared with.
add_executable(bench_load EXCLUDE_FROM_ALL load/main.cpp load/meter.cpp load/conversation.cpp load/redis.cpp load/nats.cpp
               load/etcd.cpp load/anel.cpp load/library.cpp load/processes.cpp load/flock.cpp load/bulk.cpp
               load/reader_latency.cpp load/gateway.cpp load/floor.cpp load/hiredis.cpp load/sqlite.cpp)
target_link_libraries(bench_load PRIVATE anel_client anel_common PkgConfig::zmq Boost::program_options
                                         nlohmann_json::nlohmann_json Threads::Threads)
find_library(HIREDIS_LIBRARY hiredis)
if(HIREDIS_LIBRARY)
  target_link_libraries(bench_load PRIVATE ${HIREDIS_LIBRARY})
  target_compile_definitions(bench_load PRIVATE ANEL_HAS_HIREDIS)
endif()
find_library(SQLITE_LIBRARY sqlite3)
if(SQLITE_LIBRARY)
  target_link_libraries(bench_load PRIVATE ${SQLITE_LIBRARY})
  target_compile_definitions(bench_load PRIVATE ANEL_HAS_SQLITE)
endif()

add_executable(bench_events EXCLUDE_FROM_ALL events.cpp)
target_link_libraries(bench_events PRIVATE anel_flags)

add_library(slow_syncs MODULE EXCLUDE_FROM_ALL slow_syncs.c)
set_target_properties(slow_syncs PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PREFIX "" UNITY_BUILD OFF)
add_dependencies(bench_load slow_syncs)

# Counts a node's allocations and copies. It implements the copying itself, so it only builds on x86.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_library(bench_counting MODULE EXCLUDE_FROM_ALL count_allocations.cpp)
  set(counting bench_counting)
  target_link_libraries(bench_counting PRIVATE anel_flags)
  target_compile_options(bench_counting PRIVATE -fno-builtin)
  set_target_properties(bench_counting PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PREFIX "")
endif()

anel_test(counts TIER full NEEDS ${counting} PACKAGES strace)
anel_test(costs TIER full NEEDS bench_load)
# The benchmarks themselves: how they judge limits and write the pages, and a quick run of a few rows.
anel_test(page TIER full)
anel_test(quick TIER release NEEDS bench_events bench_load PACKAGES bench
          COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/bench.py --quick --folder ${CMAKE_CURRENT_BINARY_DIR}/work
          --only equal-5-256,bulk-100,pause-kill,idle,search,read-classic)
