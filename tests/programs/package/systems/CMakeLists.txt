# `./dev up` and `./dev test` on the release of Debian that this machine does not run.
anel_test(other_debian TIER release COMPILES PACKAGES image iproute2 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh other)
# The same with the dependencies of environment.yml, as an ordinary user on a system that has none of them.
anel_test(conda TIER release COMPILES PACKAGES image iproute2 COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh conda)
