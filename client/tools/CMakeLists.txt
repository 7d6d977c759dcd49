# The commands of `anel` that are only clients: the shipper (`anel send`) and the HTTP gateway.

# Their per-message code. Input may be compressed with gzip or zstd.
find_package(ZLIB REQUIRED)
add_library(client_streams STATIC
  gateway/body.cpp gateway/receipt.cpp gateway/request.cpp
  send/decompressor.cpp send/line_reader.cpp send/one_source.cpp send/state.cpp send/state_file.cpp
  send/follow/endings.cpp send/follow/first_scan.cpp send/follow/follower.cpp send/follow/log_files.cpp
  send/follow/log_folder.cpp send/follow/log_names.cpp send/follow/origin.cpp send/follow/unread_files.cpp
  send/follow/identity.cpp send/follow/verdict.cpp)
target_link_libraries(client_streams PUBLIC anel_client common_json common_system nlohmann_json::nlohmann_json PkgConfig::xxhash
                      PRIVATE ZLIB::ZLIB PkgConfig::zmq PkgConfig::zstd)

add_library(client_commands STATIC
  gateway/command.cpp gateway/gateway.cpp gateway/outbox.cpp gateway/tokens.cpp
  send/command.cpp send/plain.cpp send/pull.cpp send/resume_errors.cpp send/resuming.cpp send/summary.cpp)
target_link_libraries(client_commands PUBLIC client_streams PRIVATE common_http PkgConfig::zmq prometheus-cpp::core)

anel_compile(hot client_streams)
anel_compile(cold client_commands)
