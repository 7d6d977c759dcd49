# The deterministic simulator: whole rings of production nodes in one process, from a seed.
add_library(simulation STATIC
  judge/classic_reader.cpp clients/client.cpp faults/fault_kinds.cpp faults/faults.cpp host.cpp judge/judge.cpp judge/judge_rounds.cpp mail.cpp months.cpp network.cpp volume/output.cpp
  perform.cpp faults/plan.cpp volume/sim_ledger.cpp simulation.cpp stories.cpp clients/story_client.cpp faults/vandal.cpp volume/volume.cpp world.cpp)
target_link_libraries(simulation PUBLIC common ring_core trace_text fmt::fmt Threads::Threads)

add_executable(simulate main.cpp)
target_link_libraries(simulate PRIVATE simulation CLI11::CLI11)

# Sanitizers make the simulator eight times as slow, and see the same code in fewer seeds.
if(ANEL_SANITIZE)
  set(seeds 300)
  set(large_rings 20)
else()
  set(seeds 1000)
  set(large_rings 30)
endif()

anel_test(all_faults SANITIZED COMMAND simulate --seeds ${seeds} --nodes 1..7 --faults all)
anel_test(large_rings SANITIZED COMMAND simulate --seeds ${large_rings} --nodes 10..64 --faults all)
anel_test(no_faults SANITIZED COMMAND simulate --seeds 50 --nodes 1..7 --faults none)
anel_test(same_seed_same_history SANITIZED COMMAND simulate --seeds 20 --twice)
anel_test(trace_can_be_read_back SANITIZED COMMAND simulate --seed 7 --nodes 3 --trace)
anel_test(months_of_one_epoch SANITIZED COMMAND simulate --months 20000)
# So many seeds must meet every kind of fault.
anel_test(every_kind_of_fault TIER full COMMAND simulate --seeds 10000 --nodes 1..7 --faults all)
anel_test(many_large_rings TIER full COMMAND simulate --seeds 300 --nodes 10..64 --faults all)
anel_test(more_months_of_one_epoch TIER full COMMAND simulate --months 100000)
anel_test(campaign TIER release COMMAND simulate --seeds 100000 --nodes 1..7 --faults all)

# The trap: tests pass because nothing happened.
anel_test(missing_kind_of_fault COMMAND simulate --seeds 1 --nodes 3 --faults none --every-kind)
if(NOT ANEL_SANITIZE)
  set_tests_properties(simulation.missing_kind_of_fault
                       PROPERTIES PASS_REGULAR_EXPRESSION "too little happened: no fault of the kind 'power cut'")
endif()
