# Tests of the code that nodes and clients share. The client protocol's codec is also compared with msgpack-c.
anel_unit_program(unit_common . os USES common_system msgpack::cxx)
target_compile_definitions(unit_common PRIVATE ANEL_DOCS="${PROJECT_SOURCE_DIR}/docs")
anel_test(unit TIER full SANITIZED ASAN COMMAND unit_common -- tests/common/)
