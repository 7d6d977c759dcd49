# What `./dev dist` makes. CTest runs dist.make before any of the others.
anel_test(make TIER release COMPILES COMMAND ${CMAKE_SOURCE_DIR}/dev dist)
set_tests_properties(dist.make PROPERTIES FIXTURES_SETUP dist)
function(dist_test name)
  anel_test(${name} TIER release ${ARGN})
  set_tests_properties(dist.${name} PROPERTIES FIXTURES_REQUIRED dist)
endfunction()

dist_test(files)
dist_test(anywhere)
dist_test(programs)
dist_test(speed FIGURES)
dist_test(image LOCK docker)
dist_test(python)
