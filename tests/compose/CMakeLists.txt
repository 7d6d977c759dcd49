# Tests of the Compose files: static checks, and real rings in Docker.
anel_test(files)
anel_test(check_output)
anel_test(demo TIER full LOCK docker PACKAGES containers)
foreach(name own_project share secure student three_machines)
  anel_test(${name} TIER full LOCK docker PACKAGES containers)
endforeach()
anel_test(page TIER full LOCK docker PACKAGES containers page)
anel_test(audit TIER release LOCK docker PACKAGES containers)
anel_test(sidecars TIER release LOCK docker PACKAGES containers)
anel_test(campaign TIER release LOCK docker PACKAGES containers
          COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/demo_test.sh ${CMAKE_RUNTIME_OUTPUT_DIRECTORY} --chaos --seconds 120)

# These use the latest Compose, and each starts its own Docker daemon.
set(latest_docker ${CMAKE_CURRENT_SOURCE_DIR}/latest_docker.sh)
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(bin ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
anel_test(quick_start TIER full PACKAGES containers latest_docker package COMMAND ${latest_docker} ${here}/quick_start_test.sh ${bin})
anel_test(quick_start.classic_store TIER release PACKAGES containers latest_docker package
          COMMAND ${latest_docker} --classic-store ${here}/quick_start_test.sh ${bin})
anel_test(quick_start.from_sources TIER release COMPILES PACKAGES containers latest_docker git
          COMMAND ${latest_docker} ${here}/quick_start_test.sh --from-sources)
anel_test(audit.on_a_share TIER release PACKAGES containers latest_docker COMMAND ${latest_docker} --share ${here}/audit_test.sh ${bin})
foreach(name audit share secure sidecars three_machines)
  anel_test(${name}.latest_docker TIER release PACKAGES containers latest_docker COMMAND ${latest_docker} ${here}/${name}_test.sh ${bin})
endforeach()
