# Optional: the ledger of a ring that spans machines, which is a replicated log on NATS and a replica on each machine.

# Every build can parse ANEL_LEDGER, recognize a replica's folder, and format the status.
target_sources(ring_shared PRIVATE engine_address.cpp replica/replica_folder.cpp)
target_sources(ring_node PRIVATE cluster_health.cpp)

target_sources(ring_replication PRIVATE
  warnings.cpp log/log_entry.cpp log/log_ledger.cpp log/log_ledger_trust.cpp log/log_search.cpp
  log/recent_rounds.cpp log/round_parts.cpp replica/find_start.cpp replica/local_replica.cpp replica/own_log.cpp
  replica/refetch.cpp replica/replica_thread.cpp shared/deletion_mark.cpp shared/key_sync.cpp shared/reader_homes.cpp
  shared/shared_rotation.cpp nats/nats_text.cpp)
target_sources(anel-extras PRIVATE commands/check_ledger.cpp)

find_path(NATS_INCLUDE_DIR nats/nats.h)
find_library(NATS_LIBRARY nats)
if(NOT NATS_INCLUDE_DIR OR NOT NATS_LIBRARY)
  if(ANEL_REQUIRE_FEATURES)
    message(FATAL_ERROR "aneld-nats needs libnats (libnats-dev on Debian), and ANEL_REQUIRE_FEATURES is on")
  endif()
  message(STATUS "Skipping aneld-nats, which replicates a ring across machines: libnats was not found")
  target_sources(ring_replication PRIVATE nats/no_nats.cpp)
  return()
endif()

target_sources(ring_replication PRIVATE
  nats/known_servers.cpp nats/nats_check.cpp nats/nats_connection.cpp nats/nats_consumer.cpp nats/nats_doctor.cpp
  nats/nats_engine.cpp nats/nats_log.cpp nats/nats_login.cpp nats/nats_pages.cpp nats/nats_probe.cpp
  nats/nats_register.cpp nats/nats_socket.cpp nats/nats_value.cpp nats/nats_watch.cpp)
target_include_directories(ring_replication SYSTEM PRIVATE ${NATS_INCLUDE_DIR})
target_link_libraries(ring_replication PRIVATE ${NATS_LIBRARY} OpenSSL::SSL common_http_client Boost::headers)
