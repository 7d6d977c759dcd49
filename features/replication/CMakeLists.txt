# Optional: the ledger of a ring that spans machines, which is a replicated log on NATS and a replica on each machine.

# Every build can parse ANEL_LEDGER, recognize a replica's folder, and format the status.
target_sources(ring_shared PRIVATE engine_address.cpp replica/replica_folder.cpp)
target_sources(ring_node PRIVATE cluster_health.cpp)

target_sources(ring_replication PRIVATE
  warnings.cpp log/log_entry.cpp log/log_ledger.cpp log/log_ledger_trust.cpp log/log_search.cpp
  log/recent_rounds.cpp log/round_parts.cpp replica/find_start.cpp replica/local_replica.cpp
  replica/refetch.cpp replica/replica_thread.cpp shared/deletion_mark.cpp shared/key_sync.cpp shared/reader_homes.cpp
  shared/shared_rotation.cpp nats/nats_text.cpp)

if(NOT with_nats)
  target_sources(anel PRIVATE commands/no_nats.cpp)
  return()
endif()

target_sources(anel PRIVATE commands/check_ledger.cpp)
target_link_libraries(anel PRIVATE ring_replication)
target_sources(ring_replication PRIVATE replica/own_log.cpp
  nats/known_servers.cpp nats/nats_check.cpp nats/nats_connection.cpp nats/nats_consumer.cpp nats/nats_doctor.cpp
  nats/nats_engine.cpp nats/nats_log.cpp nats/nats_login.cpp nats/nats_pages.cpp nats/nats_probe.cpp
  nats/nats_register.cpp nats/nats_socket.cpp nats/nats_value.cpp nats/nats_watch.cpp)
target_include_directories(ring_replication SYSTEM PRIVATE ${NATS_INCLUDE_DIR})
target_link_libraries(ring_replication PRIVATE ${NATS_LIBRARY} OpenSSL::SSL common_http_client Boost::headers)
