# The programs, and the libraries to which the features add their sources.
#
# Each compiler run spends about five seconds on the same headers and templates, so small features share a library and are
# compiled together. tests/verification/layout/layering_test.py, not the linker, keeps them apart.

# For `aneld` and `anel`.
add_library(ring_reading STATIC)  # reading and search
target_link_libraries(ring_reading PUBLIC ring_ledger PRIVATE PkgConfig::xxhash tsl::robin_map)
add_library(ring_shared STATIC)  # the other features that work on a data folder, and a node's settings
target_link_libraries(ring_shared PUBLIC ring_reading ring_transport)
add_library(ring_node STATIC)  # the features that only a node has, and the code that starts them
target_link_libraries(ring_node PUBLIC ring_daemon common_http nlohmann_json::nlohmann_json PRIVATE prometheus-cpp::core)
add_library(command_streams STATIC)  # the code that commands run for each message
target_link_libraries(command_streams PUBLIC anel_client common_json ring_shared nlohmann_json::nlohmann_json PkgConfig::xxhash
                      PRIVATE ZLIB::ZLIB PkgConfig::zstd)
add_library(commands STATIC)  # the rest of those
target_link_libraries(commands PUBLIC command_streams)

add_library(ring_extras STATIC)  # backups and signing
target_link_libraries(ring_extras PUBLIC ring_shared PRIVATE OpenSSL::Crypto)
add_library(extra_streams STATIC)  # the code that the optional commands run for each message
target_link_libraries(extra_streams PUBLIC command_streams)
add_library(ring_replication STATIC)
target_link_libraries(ring_replication PUBLIC ring_shared nlohmann_json::nlohmann_json
                      PRIVATE PkgConfig::xxhash PkgConfig::zstd)

foreach(folder aneld anel)
  add_subdirectory(${folder})
endforeach()

anel_compile(hot ring_daemon ring_reading command_streams extra_streams)
anel_compile(cold ring_shared ring_node commands ring_extras ring_replication aneld anel)
