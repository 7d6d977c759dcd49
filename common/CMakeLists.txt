# What nodes and clients share: typed numbers, bytes, errors, the client protocol, the feed, and the readers' code.
add_library(anel_common STATIC
  text/base64.cpp protocol/certificate.cpp protocol/client_protocol.cpp protocol/endpoint.cpp protocol/error.cpp
  text/escape.cpp protocol/feed_protocol.cpp protocol/feed_rows.cpp base/file_watch.cpp
  text/encoding.cpp text/format_instance.cpp text/small_file.cpp text/text_scan.cpp protocol/msgpack/field_reader.cpp
  reading/cursor.cpp reading/erased_line.cpp reading/field_names.cpp reading/named_reader.cpp reading/round_text.cpp
  reading/source.cpp reading/tailer.cpp)
target_link_libraries(anel_common PUBLIC anel_flags PRIVATE msgpack::cxx)
target_include_directories(anel_common PUBLIC include)

# The other folders are shared by the programs, and are not part of the client library.
if(NOT ANEL_PROGRAMS)
  return()
endif()

add_library(common_system STATIC
  files/io/bad_blocks.cpp files/io/durable_file.cpp files/io/env.cpp files/io/file.cpp files/io/file_lock.cpp
  files/io/folder.cpp files/io/handle.cpp files/io/mapped_page.cpp
  files/io/stored_bytes.cpp files/io/system_calls.cpp
  files/users/path_walk.cpp files/users/permissions.cpp
  files/users/privilege.cpp files/users/root_files.cpp
  files/data_folder/folder_version.cpp
  files/data_folder/folders.cpp files/data_folder/power_cut_risk.cpp files/data_folder/remove_tree.cpp
  hash/crc32c.cpp hash/sha256.cpp
  os/acceptor.cpp os/address.cpp os/cgroup.cpp os/keyless_access.cpp os/log.cpp
  os/systemd.cpp os/worker.cpp)
target_link_libraries(common_system PUBLIC anel_common Threads::Threads
                      PRIVATE PkgConfig::zmq OpenSSL::Crypto ${ISAL_LIBRARY})
target_include_directories(common_system SYSTEM PRIVATE ${ISAL_INCLUDE_DIR})

# An object and not an archive, so that its functions take the place of the C library's. It comes with ring_transport.
add_library(libzmq_workarounds OBJECT os/libzmq_workarounds.cpp)
target_link_libraries(libzmq_workarounds PRIVATE anel_flags PkgConfig::zmq)

add_library(common_json STATIC text/json/json_payload.cpp text/json/json_scanner.cpp)
target_link_libraries(common_json PUBLIC anel_common)

# HTTP and TLS, for the status page, the gateway and the monitoring pages of NATS. Only this folder includes Boost.Asio and
# Boost.Beast, because their templates take half a minute to compile.
add_library(common_http STATIC http/server.cpp)
target_link_libraries(common_http PUBLIC common_system PRIVATE Boost::headers OpenSSL::SSL)
add_library(common_http_client STATIC http/client.cpp)  # only for NATS
target_link_libraries(common_http_client PUBLIC common_http PRIVATE Boost::headers OpenSSL::SSL)
# g++ warns falsely about the copy of an address in the resolver of Boost.Asio 1.74.
target_compile_options(common_http_client PRIVATE $<$<CXX_COMPILER_ID:GNU>:-Wno-array-bounds -Wno-stringop-overflow>)

anel_compile(hot common_json)
anel_compile(cold common_system common_http common_http_client)
