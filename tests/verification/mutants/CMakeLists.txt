# Deliberate breaks of the sources: each still applies, and a test finds it.
anel_test(all TIER release COMPILES COMMAND ${python} ${CMAKE_CURRENT_SOURCE_DIR}/run.py)
