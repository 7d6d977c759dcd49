# Settings, and the loop that wires core, ledger and sockets.
# The settings are a library of their own, because `anel doctor` reads them, too, and needs no other part of a node.
# Some builds of toml++ have only a file for pkg-config, and others only a CMake package.
pkg_check_modules(toml IMPORTED_TARGET tomlplusplus)
set(toml_library PkgConfig::toml)
if(NOT toml_FOUND)
  find_package(tomlplusplus CONFIG REQUIRED)
  set(toml_library tomlplusplus::tomlplusplus)
endif()
add_library(ring_settings STATIC
  settings/command_line.cpp settings/ledger_settings.cpp settings/memory.cpp settings/own_address.cpp settings/quantity.cpp
  settings/setting_table.cpp settings/settings.cpp settings/variables.cpp)
target_link_libraries(ring_settings PUBLIC anel_common ring_core ring_ledger ring_transport PRIVATE ring_engines fmt::fmt ${toml_library})

add_library(ring_daemon STATIC ack_timer.cpp daemon.cpp ledger_calls.cpp ledger_queue.cpp observer.cpp
                               cursor_checks.cpp space_check.cpp)
target_link_libraries(ring_daemon PUBLIC anel_common ring_core ring_transport ring_settings PRIVATE ring_reading fmt::fmt)

add_executable(aneld main.cpp backend/backends.cpp backend/folder_backend.cpp backend/replicated_backend.cpp)
target_link_libraries(aneld PRIVATE ring_daemon ring_feed ring_ledger ring_replicated ring_status fmt::fmt)
