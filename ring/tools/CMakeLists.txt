# The program `anel`: a folder for each command or group of commands, and cli/ for what they share. The libraries
# let tests link parts of it.

add_subdirectory(backup)
add_subdirectory(healing)
add_subdirectory(signing)

add_library(anel_tools STATIC
  cli/command_line.cpp cli/commands.cpp cli/files_of_root.cpp cli/this_machine.cpp
  doctor/clock.cpp doctor/keys.cpp doctor/network.cpp doctor/running.cpp doctor/volume.cpp
  status/ask_nodes.cpp status/status_view.cpp
  up/children.cpp up/local_ring.cpp)
target_link_libraries(anel_tools
  PUBLIC anel_client ring_backup ring_settings ring_version nlohmann_json::nlohmann_json PkgConfig::xxhash
  PRIVATE ring_replicated PkgConfig::zmq)

# The per-message code of the commands that read.
add_library(anel_streams STATIC
  export/export_folder.cpp
  read/cursor_file.cpp read/filtered_source.cpp read/forwarder.cpp read/searcher.cpp
  read/context.cpp read/rows.cpp read/short_rows.cpp read/time_text.cpp)
target_link_libraries(anel_streams PUBLIC anel_tools common_json PRIVATE PkgConfig::zmq)

add_executable(anel
  main.cpp cli/completion.cpp cli/help.cpp
  doctor/command.cpp
  export/export.cpp export/export_excerpt.cpp
  key/key.cpp key/key_change.cpp
  maintenance/backup.cpp maintenance/prune.cpp maintenance/reader_names.cpp maintenance/repair.cpp maintenance/reset.cpp
  maintenance/restore.cpp maintenance/rotate.cpp maintenance/settings.cpp maintenance/verify.cpp
  mirror/command.cpp mirror/mirror.cpp
  read/chosen_source.cpp read/options.cpp read/read.cpp read/report.cpp
  audit/prove.cpp audit/sign.cpp audit/verify_signed.cpp
  status/status.cpp
  up/demo.cpp up/up.cpp)
target_link_libraries(anel PRIVATE anel_streams client_commands ring_healing ring_replicated ring_retention ring_signing
                                   PkgConfig::zmq)
