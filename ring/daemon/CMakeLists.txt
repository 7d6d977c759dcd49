# Settings, and the loop that wires core, ledger and sockets.
# The settings are a library of their own, because `anel doctor` reads them, too, and needs no other part of a node.
# Some builds of toml++ have only a file for pkg-config, and others only a CMake package.
pkg_check_modules(toml IMPORTED_TARGET tomlplusplus)
set(toml_library PkgConfig::toml)
if(NOT toml_FOUND)
  find_package(tomlplusplus CONFIG REQUIRED)
  set(toml_library tomlplusplus::tomlplusplus)
endif()
add_library(ring_settings STATIC cgroup.cpp command_line.cpp ledger_settings.cpp memory.cpp own_address.cpp quantity.cpp
                                 setting_table.cpp settings.cpp systemd.cpp variables.cpp)
target_link_libraries(ring_settings PUBLIC common ring_core ring_ledger ring_transport PRIVATE ring_engines CLI11::CLI11 fmt::fmt ${toml_library})

add_library(ring_daemon STATIC ack_timer.cpp daemon.cpp ledger_calls.cpp log.cpp observer.cpp cursor_checks.cpp space_check.cpp)
target_link_libraries(ring_daemon PUBLIC common ring_core ring_transport ring_settings PRIVATE ring_reading fmt::fmt spdlog::spdlog)
