# Figures of an instrumented program say nothing.
if(ANEL_SANITIZE)
  return()
endif()

# The bench beside other systems: load generators that speak the peers' own protocols, and the plain pipeline.
add_executable(bench_load EXCLUDE_FROM_ALL load/main.cpp load/meter.cpp load/conversation.cpp load/redis.cpp load/nats.cpp
               load/etcd.cpp load/anel.cpp load/library.cpp load/processes.cpp load/files.cpp load/pair.cpp
               load/delays.cpp load/gateway.cpp load/floor.cpp load/hiredis.cpp)
target_link_libraries(bench_load PRIVATE anel_client anel_common PkgConfig::zmq fmt::fmt CLI11::CLI11
                                         nlohmann_json::nlohmann_json Threads::Threads)
find_library(HIREDIS_LIBRARY hiredis)
if(HIREDIS_LIBRARY)
  target_link_libraries(bench_load PRIVATE ${HIREDIS_LIBRARY})
  target_compile_definitions(bench_load PRIVATE ANEL_HAS_HIREDIS)
endif()

add_executable(bench_pipeline EXCLUDE_FROM_ALL pipeline/main.cpp pipeline/server.cpp pipeline/log.cpp)
target_link_libraries(bench_pipeline PRIVATE anel_flags ring_core ring_inspect PkgConfig::zmq CLI11::CLI11)

add_executable(bench_events EXCLUDE_FROM_ALL events.cpp)
target_link_libraries(bench_events PRIVATE anel_flags fmt::fmt)

# A ring alone: `./dev bench throughput`, `failover` and so on.
add_executable(bench_ring EXCLUDE_FROM_ALL ring/main.cpp ring/failover.cpp ring/idle.cpp ring/latency.cpp ring/load.cpp ring/ring.cpp
               ring/summary.cpp ring/throughput.cpp)
target_link_libraries(bench_ring PRIVATE anel_tools CLI11::CLI11)

add_library(slow_syncs MODULE EXCLUDE_FROM_ALL slow_syncs.c)
set_target_properties(slow_syncs PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PREFIX "" UNITY_BUILD OFF)
add_dependencies(bench_load slow_syncs)

# Counts allocations and copies of the nodes of a test. Of x86 alone, as it copies by hand.
if(CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64)
  add_library(bench_counting MODULE EXCLUDE_FROM_ALL counting.cpp)
  set(counting bench_counting)
  target_link_libraries(bench_counting PRIVATE anel_flags)
  target_compile_options(bench_counting PRIVATE -fno-builtin)
  set_target_properties(bench_counting PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} PREFIX "")
endif()

anel_test(counts TIER full TIMED NEEDS ${counting} PACKAGES strace)
anel_test(costs TIER full TIMED NEEDS bench_ring)
anel_test(reading TIER none TIMED)
# The bench itself: how it writes its page, a moment of it, and a few of the clients of its long runs.
anel_test(page TIER release PACKAGES bench)
set(bench ${python} ${CMAKE_CURRENT_SOURCE_DIR}/bench.py --quick --binaries ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
set(programs bench_events bench_load bench_pipeline bench_ring)
anel_test(moment TIER release NEEDS ${programs} PACKAGES bench COMMAND ${bench} --results ${CMAKE_CURRENT_BINARY_DIR}/results
          --only pair,disk,flock-64-100,anel-unbatched,pipeline-unbatched,pipeline-latency,anel-idle,read-classic,wait-sqlite-5,equal-5-256)
anel_test(clients TIER release NEEDS ${programs} PACKAGES bench COMMAND ${bench} --results ${CMAKE_CURRENT_BINARY_DIR}/clients
          --long --only long-clients --clients 50)
