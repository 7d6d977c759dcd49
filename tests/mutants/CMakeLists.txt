# Deliberate breaks of the sources: all still apply, and a few are really found. `./dev mutants` tries them all.
if(NOT ANEL_SANITIZE)
  add_test(NAME mutants.short COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run.py --short)
  set_tests_properties(mutants.short PROPERTIES LABELS mutants TIMEOUT 900)
endif()
