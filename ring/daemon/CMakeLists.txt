# Settings, and the loop that wires core, ledger and sockets.
# The settings are a library of their own, because `anel doctor` reads them, too, and needs no other part of a node.
add_library(ring_settings STATIC command_line.cpp setting_keys.cpp settings.cpp)
target_link_libraries(ring_settings PUBLIC common ring_core ring_transport PRIVATE ring_engines CLI11::CLI11 fmt::fmt nlohmann_json::nlohmann_json)

add_library(ring_daemon STATIC ack_timer.cpp daemon.cpp ledger_calls.cpp observer.cpp)
target_link_libraries(ring_daemon PUBLIC common ring_core ring_transport ring_settings PRIVATE fmt::fmt spdlog::spdlog)
