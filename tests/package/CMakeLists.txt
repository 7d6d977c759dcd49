# The Debian package, in a container. Programs built for the sanitizers are not packed.
if(ANEL_PACKAGING AND NOT ANEL_SANITIZE)
  add_test(NAME package COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/debian_test.sh ${CMAKE_BINARY_DIR})
  # It may have to make the base image first.
  set_tests_properties(package PROPERTIES LABELS package TIMEOUT 900 SKIP_RETURN_CODE 77 RESOURCE_LOCK docker COST 100)
endif()
