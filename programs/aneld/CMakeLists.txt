# The main loop that connects the core, the ledger and the sockets.
add_library(ring_daemon STATIC daemon.cpp cursor_checks.cpp disk_watch.cpp disk_watchdog.cpp progress_watch.cpp slow_acks.cpp
                               space_check.cpp)
# These two libraries use each other. They are apart only because `ring_daemon` is optimized more.
target_link_libraries(ring_daemon PUBLIC ring_driver ring_shared ring_node)

target_sources(ring_node PRIVATE container_volume.cpp run_node.cpp backend/folder_backend.cpp)

add_executable(aneld main.cpp)
target_link_libraries(aneld PRIVATE ring_node)
if(with_nats)
  target_sources(aneld PRIVATE nats/health_monitor.cpp nats/replicated_backend.cpp)
  target_link_libraries(aneld PRIVATE ring_replication)
else()
  target_sources(aneld PRIVATE no_nats.cpp)
endif()
