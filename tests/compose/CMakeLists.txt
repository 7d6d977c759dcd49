# The ring in containers, on a real engine. Programs built for the sanitizers do not run in the slim image.
if(NOT ANEL_SANITIZE)
  add_test(NAME compose COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/demo_test.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  # Alone: it measures how long the ring takes to stop.
  set_tests_properties(compose PROPERTIES LABELS compose TIMEOUT 900 SKIP_RETURN_CODE 77 RUN_SERIAL ON)
  # These wait for the engine most of the time, so other tests run beside them.
  foreach(test share secure three_machines)
    add_test(NAME compose.${test} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/${test}_test.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
    set_tests_properties(compose.${test} PROPERTIES LABELS compose TIMEOUT 900 SKIP_RETURN_CODE 77 RESOURCE_LOCK docker COST 100)
  endforeach()
endif()

add_test(NAME compose.kubernetes COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/kubernetes_test.sh)
set_tests_properties(compose.kubernetes PROPERTIES LABELS compose TIMEOUT 400 SKIP_RETURN_CODE 77)

add_test(NAME compose.files COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/files_test.py)
set_tests_properties(compose.files PROPERTIES LABELS compose TIMEOUT 60)

add_test(NAME compose_check_output COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_output_test.py)
set_tests_properties(compose_check_output PROPERTIES LABELS compose TIMEOUT 60)
