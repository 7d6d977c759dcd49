# The settings, and the main loop that connects the core, the ledger and the sockets. The settings are a separate
# library because `anel doctor` needs them without the rest of the node.
add_library(ring_settings STATIC
  settings/command_line.cpp settings/ledger_settings.cpp settings/memory.cpp settings/own_address.cpp
  settings/setting_table.cpp settings/settings.cpp settings/variables.cpp)
target_link_libraries(ring_settings PUBLIC anel_common ring_core ring_keys ring_ledger ring_transport
                      PRIVATE ring_engines fmt::fmt)

add_library(ring_daemon STATIC ack_timer.cpp daemon.cpp ledger_calls.cpp ledger_queue.cpp observer.cpp
                               cursor_checks.cpp disk_watch.cpp disk_watchdog.cpp progress_watch.cpp slow_acks.cpp
                               space_check.cpp)
target_link_libraries(ring_daemon PUBLIC anel_common ring_core ring_transport ring_settings PRIVATE ring_reading fmt::fmt)

add_executable(aneld main.cpp backend/backends.cpp backend/folder_backend.cpp ../features/replication/node/replicated_backend.cpp)
target_link_libraries(aneld PRIVATE ring_daemon ring_feed ring_ledger ring_replicated ring_status fmt::fmt)
