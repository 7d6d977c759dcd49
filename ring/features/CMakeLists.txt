# Key files in the data folder, and the permissions of each key.
add_library(ring_keys STATIC keys/client_folder.cpp keys/key_files.cpp keys/key_set.cpp keys/shared_key_files.cpp)
target_link_libraries(ring_keys PUBLIC anel_common ring_ledger PkgConfig::zmq PRIVATE fmt::fmt)

# The reader of messages: everything that reads a data folder goes through it.
add_library(ring_reading STATIC
  search/chunk_search.cpp reading/durable_rounds.cpp reading/excerpt.cpp reading/excerpt_source.cpp reading/folder_reader.cpp reading/folder_reader_commit.cpp
  reading/folder_source.cpp search/message_filter.cpp search/node_search.cpp reading/opened_ledger.cpp reading/reader_names.cpp reading/round_watch.cpp reading/round_lookup.cpp
  search/search_text.cpp search/word_index.cpp)
target_link_libraries(ring_reading PUBLIC ring_ledger PRIVATE ring_keys PkgConfig::xxhash)

# The feed: durable output for readers over ZeroMQ.
add_library(ring_feed STATIC feed/cursors_ahead.cpp feed/output_feed.cpp feed/waiting_readers.cpp)
target_link_libraries(ring_feed PUBLIC anel_common ring_core ring_reading ring_transport PkgConfig::zmq
                      PRIVATE fmt::fmt Threads::Threads)

# Removal, compression and indexing of rotated files, and the retention thread of a node.
add_library(ring_retention STATIC retention/compress.cpp retention/folder_checks.cpp retention/inventory.cpp retention/retention_thread.cpp retention/prune.cpp
                                  retention/removed_files.cpp retention/word_indexer.cpp)
target_link_libraries(ring_retention PUBLIC ring_reading PRIVATE fmt::fmt Threads::Threads)

# Verifies and repairs a data folder or a backup.
add_library(ring_inspect STATIC
  repair/verify/verify.cpp repair/verify/verify_output.cpp repair/verify/verify_report.cpp repair/verify/verify_sessions.cpp repair/backup_commit.cpp repair/backup_contents.cpp repair/ledger_files.cpp
  repair/new_ledger.cpp repair/record_repair.cpp repair/repair.cpp repair/repair_report.cpp repair/salvage.cpp repair/surviving_journal.cpp repair/surviving_manifest.cpp
  repair/unpack_archives.cpp repair/auto_repair.cpp)
target_link_libraries(ring_inspect PUBLIC ring_core ring_keys ring_reading)

# The engines that can store a log on several machines. Each folder adds its own files and libraries to this target.
add_library(ring_engines STATIC replication/engine_address.cpp replication/warnings.cpp)
target_link_libraries(ring_engines PUBLIC anel_common ring_core PRIVATE fmt::fmt)

# The ledger of a ring that spans machines: a replicated log, and a replica on each machine. Records are compressed in
# transit (docs/decisions/0021).
add_library(ring_replicated STATIC replication/replica/replica_thread.cpp replication/replica/find_start.cpp replication/replica/local_replica.cpp replication/log/log_entry.cpp replication/log/log_ledger.cpp
                                   replication/log/log_ledger_trust.cpp replication/log/log_search.cpp replication/replica/own_log.cpp replication/shared/reader_homes.cpp replication/replica/refetch.cpp
                                   replication/log/recent_rounds.cpp replication/log/round_parts.cpp replication/shared/shared_rotation.cpp)
target_link_libraries(ring_replicated PUBLIC anel_common ring_core ring_engines ring_ledger
                                      PRIVATE ring_inspect PkgConfig::xxhash PkgConfig::zstd fmt::fmt)

# The ring's keys, which the engine stores alongside the log.
target_sources(ring_replicated PRIVATE replication/shared/key_sync.cpp)
target_link_libraries(ring_replicated PUBLIC ring_keys PRIVATE Threads::Threads)

target_sources(ring_engines PRIVATE replication/nats/nats_text.cpp)
target_link_libraries(ring_engines PUBLIC nlohmann_json::nlohmann_json)

find_path(NATS_INCLUDE_DIR nats/nats.h)
find_library(NATS_LIBRARY nats)
if(NATS_INCLUDE_DIR AND NATS_LIBRARY)
  target_sources(ring_engines PRIVATE replication/nats/nats_check.cpp replication/nats/nats_connection.cpp replication/nats/nats_doctor.cpp replication/nats/nats_engine.cpp replication/nats/nats_consumer.cpp
                                      replication/nats/nats_log.cpp replication/nats/nats_login.cpp replication/nats/nats_pages.cpp replication/nats/nats_register.cpp replication/nats/nats_watch.cpp)
  target_sources(ring_engines PRIVATE replication/nats/nats_probe.cpp replication/nats/nats_socket.cpp replication/nats/nats_value.cpp)
  target_include_directories(ring_engines SYSTEM PRIVATE ${NATS_INCLUDE_DIR})
  target_link_libraries(ring_engines PRIVATE ${NATS_LIBRARY} OpenSSL::SSL common_http ring_transport Boost::headers Threads::Threads)
else()
  message(STATUS "without libnats: nodes of this build cannot have a ledger on NATS")
  target_sources(ring_engines PRIVATE replication/nats/no_nats.cpp)
endif()

# Status, metrics, health checks and the status page of a running node, over HTTP.
set(page_source ${CMAKE_CURRENT_BINARY_DIR}/page.cpp)
set(page_folder ${CMAKE_CURRENT_SOURCE_DIR}/monitoring/page)
add_custom_command(
  OUTPUT ${page_source}
  COMMAND ${CMAKE_COMMAND} -D FOLDER=${page_folder} -D OUT=${page_source} -P ${CMAKE_CURRENT_SOURCE_DIR}/monitoring/embed_page.cmake
  DEPENDS monitoring/embed_page.cmake monitoring/page/index.html monitoring/page/page.js monitoring/page/page.css monitoring/page/search.html monitoring/page/search.js
  VERBATIM)
add_library(ring_status STATIC
  monitoring/http_access.cpp monitoring/page_server.cpp monitoring/metrics_json.cpp replication/health_monitor.cpp monitoring/metrics_text.cpp replication/cluster_health.cpp monitoring/output_tail.cpp
  monitoring/last_round.cpp monitoring/report_text.cpp monitoring/ring_picture.cpp monitoring/search_results.cpp monitoring/search_view.cpp monitoring/status_page.cpp ${page_source})
target_link_libraries(ring_status
  PUBLIC anel_common ring_daemon common_http ring_reading ring_retention nlohmann_json::nlohmann_json
  PRIVATE ring_ledger fmt::fmt prometheus-cpp::core Threads::Threads)

# Copies a ledger for `anel backup`, `restore` and `migrate`. Verify and repair also need a backup's list of contents and
# the recovery of an interrupted update, so those two are in ring/features/repair.
add_library(ring_backup STATIC
  backup/backup.cpp backup/backup_archives.cpp backup/backup_healing.cpp backup/backup_staging.cpp backup/backup_unchanged.cpp backup/backup_update.cpp
  backup/claim.cpp backup/ledger_snapshot.cpp backup/migrate.cpp backup/restore.cpp backup/restore_limit.cpp)
target_link_libraries(ring_backup PUBLIC ring_healing)

# `anel repair --from`: replaces damaged output and indexes with verified copies from a backup or another replica.
add_library(ring_healing STATIC repair/healing/heal.cpp repair/healing/heal_index.cpp repair/healing/heal_source.cpp repair/healing/heal_text.cpp)
target_link_libraries(ring_healing PUBLIC ring_inspect)

# Signed heads and proofs: `anel sign`, `anel prove`, and `anel verify` with a public key. Nodes do not use this
# library.
add_library(ring_signing STATIC
    signing/audited_heads.cpp signing/consistency.cpp signing/excerpt_audit.cpp signing/head.cpp signing/heads_audit.cpp signing/heads_folder.cpp signing/note.cpp signing/proof.cpp
    signing/signer.cpp signing/stray_text.cpp signing/tree.cpp)
target_link_libraries(ring_signing PUBLIC ring_reading PRIVATE OpenSSL::Crypto)

# The program `anel`: a folder for each command or group of commands, and cli/ for what they share. The libraries
# let tests link parts of it.


add_library(anel_tools STATIC
  ../cli/command_line.cpp ../cli/commands.cpp ../cli/support/files_of_root.cpp ../cli/support/this_machine.cpp
  monitoring/commands/doctor/clock.cpp monitoring/commands/doctor/keys.cpp monitoring/commands/doctor/network.cpp monitoring/commands/doctor/running.cpp monitoring/commands/doctor/volume.cpp
  monitoring/commands/status/ask_nodes.cpp monitoring/commands/status/status_view.cpp
  ../cli/demo/children.cpp ../cli/demo/local_ring.cpp)
target_link_libraries(anel_tools
  PUBLIC anel_client ring_backup ring_settings ring_version nlohmann_json::nlohmann_json PkgConfig::xxhash
  PRIVATE ring_replicated PkgConfig::zmq)

# The per-message code of the commands that read.
add_library(anel_streams STATIC
  reading/commands/export/export_folder.cpp
  reading/commands/read/cursor_file.cpp reading/commands/read/filtered_source.cpp reading/commands/read/forwarder.cpp reading/commands/read/searcher.cpp
  reading/commands/read/context.cpp reading/commands/rows.cpp reading/commands/read/short_rows.cpp reading/commands/time_text.cpp)
target_link_libraries(anel_streams PUBLIC anel_tools common_json PRIVATE PkgConfig::zmq)

add_executable(anel
  ../cli/main.cpp ../cli/completion.cpp ../cli/help.cpp
  monitoring/commands/doctor/command.cpp
  reading/commands/export/export.cpp signing/commands/export_excerpt.cpp
  keys/commands/key.cpp keys/commands/key_change.cpp
  backup/commands/backup.cpp retention/commands/prune.cpp reading/commands/reader.cpp repair/commands/repair.cpp repair/commands/reset.cpp
  backup/commands/restore.cpp retention/commands/rotate.cpp retention/commands/settings.cpp repair/commands/verify.cpp
  reading/commands/mirror/command.cpp reading/commands/mirror/mirror.cpp
  reading/commands/chosen_source.cpp reading/commands/read/options.cpp reading/commands/read/read.cpp reading/commands/read/report.cpp
  signing/commands/prove.cpp signing/commands/sign.cpp signing/commands/verify_signed.cpp
  monitoring/commands/status/status.cpp
  ../cli/demo/demo.cpp ../cli/demo/up.cpp)
target_link_libraries(anel PRIVATE anel_streams client_commands ring_healing ring_replicated ring_retention ring_signing
                                   PkgConfig::zmq)
