# Chaos tests, which inject random faults into real nodes and clients, and the tests of their checkers.
set(chaos ${python} ${CMAKE_CURRENT_SOURCE_DIR}/chaos.py)
anel_test(judge)
anel_test(history)
anel_test(status_judge)
anel_test(operator TIER full)
anel_test(partition TIER full PACKAGES iproute2)
foreach(mode strict fast)
  anel_test(processes.${mode} TIER full COMMAND ${chaos} --seconds 20 --seed 1 --mode ${mode} --operator 0)
  anel_test(campaign.${mode} TIER release COMMAND ${chaos} --seconds 150 --mode ${mode} --operator 0)
endforeach()
anel_test(operator_campaign TIER release
  COMMAND env ANEL_TURNS=100 ${python} ${CMAKE_CURRENT_SOURCE_DIR}/operator_test.py)
