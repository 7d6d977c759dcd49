# The deterministic simulator: whole rings of production nodes in one process, from a seed.
add_library(simulation STATIC
  judge/classic_reader.cpp clients/client.cpp faults/fault_kinds.cpp faults/faults.cpp host.cpp judge/judge.cpp judge/judge_rounds.cpp mail.cpp months.cpp network.cpp volume/output.cpp
  perform.cpp faults/plan.cpp volume/sim_ledger.cpp simulation.cpp stories.cpp clients/story_client.cpp faults/vandal.cpp volume/volume.cpp world.cpp)
target_link_libraries(simulation PUBLIC common ring_core trace_text fmt::fmt Threads::Threads)

add_executable(simulate main.cpp)
target_link_libraries(simulate PRIVATE simulation CLI11::CLI11)

# Sanitizers make these two eight times as slow, and see the same code in a fifth of the run.
if(ANEL_SANITIZE)
  set(large_rings 60)
  set(rounds 20000)
else()
  set(large_rings 300)
  set(rounds 100000)
endif()

# ANEL_SIMULATION_SEEDS sets the number of seeds where none is named here; 10,000 without it.
add_test(NAME simulation.all_faults COMMAND simulate --nodes 1..7 --faults all)
add_test(NAME simulation.large_rings COMMAND simulate --seeds ${large_rings} --nodes 10..64 --faults all)
add_test(NAME simulation.no_faults COMMAND simulate --seeds 50 --nodes 1..7 --faults none)
add_test(NAME simulation.same_seed_same_history COMMAND simulate --seeds 20 --twice)
add_test(NAME simulation.trace_can_be_read_back COMMAND simulate --seed 7 --nodes 3 --trace)
add_test(NAME simulation.months_of_one_epoch COMMAND simulate --months ${rounds})
add_test(NAME simulation.a_campaign_without_some_kind_of_fault_fails COMMAND simulate --seeds 1 --nodes 3 --faults none --every-kind)
set_tests_properties(simulation.a_campaign_without_some_kind_of_fault_fails
                     PROPERTIES PASS_REGULAR_EXPRESSION "too little happened: no fault of the kind 'power cut'")
set_tests_properties(simulation.all_faults simulation.large_rings simulation.no_faults simulation.trace_can_be_read_back simulation.same_seed_same_history simulation.months_of_one_epoch
                     simulation.a_campaign_without_some_kind_of_fault_fails
                     PROPERTIES LABELS simulation)
set_tests_properties(simulation.all_faults simulation.large_rings PROPERTIES TIMEOUT 900)
