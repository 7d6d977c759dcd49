# The engines that can store a log on several machines. Each folder adds its own files and libraries to this target.
add_library(ring_engines STATIC engine_address.cpp warnings.cpp)
target_link_libraries(ring_engines PUBLIC anel_common ring_core PRIVATE fmt::fmt)
add_subdirectory(nats)

# The ledger of a ring that spans machines: a replicated log, and a replica on each machine. Records are compressed in
# transit (docs/decisions/0021).
add_library(ring_replicated STATIC replica_thread.cpp find_start.cpp local_replica.cpp log_entry.cpp log_ledger.cpp
                                   log_ledger_trust.cpp log_search.cpp own_log.cpp reader_homes.cpp refetch.cpp
                                   recent_rounds.cpp round_parts.cpp shared_rotation.cpp)
target_link_libraries(ring_replicated PUBLIC anel_common ring_core ring_engines ring_ledger
                                      PRIVATE ring_inspect PkgConfig::xxhash PkgConfig::zstd fmt::fmt)

# The ring's keys, which the engine stores alongside the log.
target_sources(ring_replicated PRIVATE key_sync.cpp)
target_link_libraries(ring_replicated PUBLIC ring_keys PRIVATE Threads::Threads)
