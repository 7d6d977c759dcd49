# The deterministic simulator, which runs whole rings of production nodes and ledgers in one process, driven by a seed.
pkg_check_modules(zstd_of_judge REQUIRED IMPORTED_TARGET libzstd)
# The unit tests of the ledger cut the power of the same disk.
add_library(simulated_disk STATIC system/disk.cpp system/disk_images.cpp system/page_cache.cpp system/power_cut.cpp)
target_link_libraries(simulated_disk PUBLIC anel_common ring_ledger)
add_library(simulation STATIC
  clients/client.cpp clients/reader.cpp clients/story_client.cpp
  faults/fault_kinds.cpp faults/faults.cpp faults/operator.cpp faults/operator_restores.cpp faults/plan.cpp faults/hostile_client.cpp
  host.cpp host_ledger.cpp client_network.cpp long_epoch.cpp network.cpp host_actions.cpp simulation.cpp slow_disk.cpp
  judge/classic_reader.cpp judge/disk_format.cpp judge/folder_watch.cpp judge/judge.cpp judge/judge_history.cpp
  judge/judge_retention.cpp judge/judge_rounds.cpp judge/log_watch.cpp
  system/fiber.cpp system/kernel.cpp system/kernel_calls.cpp system/servers.cpp
  stories.cpp workers.cpp world.cpp)
target_link_libraries(simulation PUBLIC anel_common ring_core ring_ledger simulated_disk trace_text
                                 PRIVATE ring_driver store_replication Boost::context
                                         PkgConfig::xxhash PkgConfig::zstd_of_judge)

add_executable(simulate main.cpp)
target_link_libraries(simulate PRIVATE simulation programs_shared)
anel_compile(cold simulated_disk simulation simulate)

# A world has one real thread, so the thread sanitizer has nothing to see.
if(ANEL_SANITIZE MATCHES thread)
  return()
endif()

anel_test(all_faults SANITIZED COMMAND simulate --seeds 100 --nodes 1..7 --faults all)
anel_test(large_rings SANITIZED COMMAND simulate --seeds 4 --nodes 10..64 --faults all)
anel_test(no_faults SANITIZED COMMAND simulate --seeds 15 --nodes 1..7 --faults none)
anel_test(slow_machine COMMAND simulate --seeds 10 --nodes 2..24 --faults slow)
anel_test(two_slow_nodes COMMAND simulate --from 2500 --seeds 10 --nodes 2 --faults slow)
anel_test(slow_disk SANITIZED COMMAND simulate --seeds 10 --nodes 1..5 --faults slow_disk)
anel_test(more_slow_disks TIER full COMMAND simulate --from 11 --seeds 60 --nodes 1..5 --faults slow_disk)
anel_test(pauses SANITIZED COMMAND simulate --from 101 --seeds 100 --with disk_hangs --needs paused)
anel_test(evicted_keys SANITIZED COMMAND simulate --from 101 --seeds 60 --with idempotency_keys --needs "evicted key used again")
anel_test(foreign_text SANITIZED COMMAND simulate --from 101 --seeds 60 --with append --needs "foreign text appended")
anel_test(narrow_lines COMMAND simulate --seeds 24 --nodes 3..5 --faults narrow)
anel_test(more_narrow_lines TIER full COMMAND simulate --from 25 --seeds 100 --nodes 2..5 --faults narrow)
anel_test(same_seed_same_history SANITIZED COMMAND simulate --seeds 15 --twice)
anel_test(trace_can_be_read_back SANITIZED COMMAND simulate --seed 7 --nodes 3 --calls all)
anel_test(months_of_one_epoch SANITIZED COMMAND simulate --months 10000)
anel_test(more_seeds TIER full COMMAND simulate --from 101 --seeds 700 --nodes 1..7 --faults all)
anel_test(more_large_rings TIER full COMMAND simulate --from 5 --seeds 4 --nodes 10..64 --faults all)
anel_test(many_large_rings TIER release COMMAND simulate --seeds 80 --nodes 10..64 --faults all)
anel_test(more_months_of_one_epoch TIER release COMMAND simulate --months 50000)
foreach(faults none slow slow_disk links crash)
  anel_test(only_faults.${faults} TIER release COMMAND simulate --from 2500 --seeds 300 --nodes 1..7 --faults ${faults})
endforeach()
foreach(half 1 2)
  anel_test(campaign.${half} TIER release COMMAND sh -c "exec $<TARGET_FILE:simulate> \
    --from $((\${ANEL_SEED:-1} + ${half} * 25000)) --seeds 25000 --nodes 1..7 --faults all --every-kind")
endforeach()

# A run must fail if it injected too few faults. Otherwise, the tests could pass without testing anything.
anel_test(missing_kind_of_fault COMMAND simulate --seeds 1 --nodes 3 --faults none --every-kind)
# The kernel kills this worker after a second of processor time.
anel_test(seed_of_a_crash COMMAND prlimit --cpu=1 --core=0 $<TARGET_FILE:simulate> --from 7000000 --jobs 1)
if(NOT ANEL_SANITIZE)
  set_tests_properties(simulation.seed_of_a_crash
                       PROPERTIES PASS_REGULAR_EXPRESSION "ended with code 137.*replay: simulate --seed 700")
  set_tests_properties(simulation.missing_kind_of_fault
                       PROPERTIES PASS_REGULAR_EXPRESSION "too little happened: no fault of the kind 'power cut'")
endif()
