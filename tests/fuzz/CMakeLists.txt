# Fuzzes the parsers of untrusted input. libFuzzer requires clang, so `./dev fuzz` builds this with the `fuzz` preset.
add_library(fuzzed_parsers OBJECT EXCLUDE_FROM_ALL client_requests.cpp files.cpp http.cpp messages.cpp output_line.cpp
  search.cpp signing.cpp)
target_link_libraries(fuzzed_parsers PUBLIC anel_commands anel_no_nats aneld_node store_replication $<TARGET_NAME_IF_EXISTS:store_nats>
  PkgConfig::xxhash nlohmann_json::nlohmann_json)

if(NOT ANEL_SANITIZE MATCHES fuzzer)
  anel_test(parsers TIER release COMPILES PACKAGES fuzz COMMAND ${PROJECT_SOURCE_DIR}/dev fuzz 60)
  return()
endif()

add_executable(fuzz main.cpp no_checksums.cpp ../ring/transport/random_messages.cpp)
target_link_libraries(fuzz PRIVATE fuzzed_parsers)
target_link_options(fuzz PRIVATE -fsanitize=fuzzer)
# no_checksums.cpp replaces it, so it has to stay a piece of its own in the library.
set_source_files_properties(${PROJECT_SOURCE_DIR}/common/hash/crc32c.cpp
  DIRECTORY ${PROJECT_SOURCE_DIR}/common PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
