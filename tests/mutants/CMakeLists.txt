# Deliberate breaks of the sources: each still applies, and a test finds it.
set(mutants ${python} ${CMAKE_CURRENT_SOURCE_DIR}/run.py)
anel_test(apply COMMAND ${mutants} --check)
foreach(shard RANGE 1 5)
  anel_test(all.${shard} TIER release COMPILES PACKAGES mutants COMMAND ${mutants} --shard ${shard} 5)
endforeach()
