# The release of Debian that this machine does not run: `./dev up`, and the unit tests. It compiles for minutes,
# so it starts first, and takes the processor time that other tests leave.
if(NOT ANEL_SANITIZE)
  add_test(NAME systems COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh --short)
  set_tests_properties(systems PROPERTIES LABELS systems TIMEOUT 2400 SKIP_RETURN_CODE 77 COST 1000)
endif()
