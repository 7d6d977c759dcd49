# The ledger of a ring that spans machines: a log that a distributed engine replicates, and a copy on each machine.
# Where an engine is, and whether its servers keep what Anel promises: the settings and `anel doctor` need no more.
add_library(ring_engine_servers STATIC engine_address.cpp nats/nats_check.cpp)
target_link_libraries(ring_engine_servers PUBLIC common ring_transport
                                          PRIVATE PkgConfig::httplib fmt::fmt nlohmann_json::nlohmann_json)

find_path(NATS_INCLUDE_DIR nats/nats.h)
find_library(NATS_LIBRARY nats)
if(NATS_INCLUDE_DIR AND NATS_LIBRARY)
  set(engines nats/nats_engine.cpp nats/nats_log.cpp nats/nats_register.cpp)
else()
  message(STATUS "without libnats: nodes of this build cannot have a ledger on NATS")
  set(engines no_engine.cpp)
endif()
# Records are compressed on their way (docs/decisions/0021).
pkg_check_modules(zstd REQUIRED IMPORTED_TARGET libzstd)
add_library(ring_replicated STATIC copy_thread.cpp find_start.cpp local_copy.cpp log_entry.cpp log_ledger.cpp round_parts.cpp ${engines})
target_link_libraries(ring_replicated PUBLIC common ring_core ring_engine_servers ring_ledger ring_transport
                                      PRIVATE ring_inspect PkgConfig::zstd fmt::fmt nlohmann_json::nlohmann_json)
if(NATS_LIBRARY)
  target_include_directories(ring_replicated SYSTEM PRIVATE ${NATS_INCLUDE_DIR})
  target_link_libraries(ring_replicated PRIVATE ${NATS_LIBRARY} spdlog::spdlog)
endif()
