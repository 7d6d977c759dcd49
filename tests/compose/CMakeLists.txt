# The ring in containers, on a real engine; and what can be said of the files without one.
anel_test(files)
anel_test(check_output)
anel_test(demo TIER full TIMED LOCK docker PACKAGES containers)
foreach(name share secure three_machines)
  anel_test(${name} TIER full LOCK docker PACKAGES containers)
endforeach()
anel_test(audit TIER release LOCK docker PACKAGES containers)
anel_test(sidecars TIER release LOCK docker PACKAGES containers)
set(demo ${CMAKE_CURRENT_SOURCE_DIR}/demo_test.sh)
anel_test(from_sources TIER release COMPILES PACKAGES containers git COMMAND ${demo} --from-sources)
anel_test(campaign TIER release LOCK docker PACKAGES containers
          COMMAND ${demo} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --chaos --seconds 120)

# With today's Compose, each on an engine of its own.
set(today ${CMAKE_CURRENT_SOURCE_DIR}/today.sh)
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
anel_test(first TIER full PACKAGES containers today package COMMAND ${today} ${here}/first_test.sh ${bin})
anel_test(first.classic_store TIER release PACKAGES containers today package
          COMMAND ${today} --classic-store ${here}/first_test.sh ${bin})
anel_test(first.from_sources TIER release COMPILES PACKAGES containers today git
          COMMAND ${today} ${here}/first_test.sh --from-sources)
anel_test(audit.on_a_share TIER release PACKAGES containers today COMMAND ${today} --share ${here}/audit_test.sh ${bin})
foreach(name audit share secure sidecars three_machines)
  anel_test(${name}.today TIER release PACKAGES containers today COMMAND ${today} ${here}/${name}_test.sh ${bin})
endforeach()
