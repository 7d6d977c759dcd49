# Tests the code that nodes and clients share. The client protocol's codec is also compared with msgpack-c.
add_executable(unit_common certificate_test.cpp differential_test.cpp encoders_test.cpp malformed_test.cpp round_trip_test.cpp)
target_link_libraries(unit_common PRIVATE anel_common msgpack::cxx)
target_compile_definitions(unit_common PRIVATE ANEL_DOCS="${PROJECT_SOURCE_DIR}/docs")
anel_test(common TIER full SANITIZED ASAN COMMAND unit_common)
