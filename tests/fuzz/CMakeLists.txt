# Readers of bytes from outside, under libFuzzer. It comes with clang alone: the preset `fuzz`, which `./dev fuzz` builds.
if(NOT ANEL_SANITIZE MATCHES fuzzer)
  anel_test(parsers TIER release COMPILES COMMAND ${CMAKE_SOURCE_DIR}/dev fuzz 60)
  return()
endif()

add_executable(fuzz main.cpp conversations.cpp files.cpp http.cpp messages.cpp no_checksums.cpp
  ../unit/transport/random_messages.cpp)
target_sources(fuzz PRIVATE signing.cpp)
target_link_libraries(fuzz PRIVATE PkgConfig::xxhash ring_signing)
target_link_libraries(fuzz PRIVATE anel_client anel_command ring_feed ring_http ring_settings ring_ledger ring_replicated
                                   ring_transport fmt::fmt nlohmann_json::nlohmann_json)
target_link_options(fuzz PRIVATE -fsanitize=fuzzer)
# no_checksums.cpp replaces it, so it has to stay a piece of its own in the library.
set_source_files_properties(${CMAKE_SOURCE_DIR}/ring/ledger/disk/crc32c.cpp
  DIRECTORY ${CMAKE_SOURCE_DIR}/ring/ledger PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
