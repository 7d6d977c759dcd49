# Settings, and the loop that wires core, ledger and sockets.
# The settings are a library of their own, because `anel doctor` reads them, too, and needs no other part of a node.
pkg_check_modules(toml REQUIRED IMPORTED_TARGET tomlplusplus)
add_library(ring_settings STATIC command_line.cpp ledger_settings.cpp memory.cpp own_address.cpp quantity.cpp
                                 setting_table.cpp settings.cpp)
target_link_libraries(ring_settings PUBLIC common ring_core ring_ledger ring_transport PRIVATE ring_engines CLI11::CLI11 fmt::fmt PkgConfig::toml)

add_library(ring_daemon STATIC ack_timer.cpp daemon.cpp ledger_calls.cpp observer.cpp cursor_checks.cpp space_check.cpp)
target_link_libraries(ring_daemon PUBLIC common ring_core ring_transport ring_settings PRIVATE ring_reading fmt::fmt spdlog::spdlog)
