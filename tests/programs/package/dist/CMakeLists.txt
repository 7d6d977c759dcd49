# Tests of the artefacts that `./dev dist` builds. CTest runs programs.package.dist.make before the others.
if(ANEL_SANITIZE)
  return()
endif()
anel_test(make TIER release COMPILES PACKAGES package dist COMMAND ${PROJECT_SOURCE_DIR}/dev dist)
# The Kubernetes tests pack the image again, which would invalidate the checksums if they ran later.
set_tests_properties(programs.package.dist.make PROPERTIES FIXTURES_SETUP dist DEPENDS "compose.kubernetes.single;compose.kubernetes.replicated")
function(dist_test name)
  anel_test(${name} TIER release ${ARGN})
  set_tests_properties(programs.package.dist.${name} PROPERTIES FIXTURES_REQUIRED dist)
endfunction()

dist_test(files)
dist_test(portability PACKAGES guest arm64)
dist_test(page_sizes PACKAGES guest arm64)
dist_test(programs)
dist_test(image LOCK docker PACKAGES containers)
dist_test(python PACKAGES dist python3-pip)
