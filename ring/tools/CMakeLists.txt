# The program `anel`. It depends on the other modules and on the client library.

# The parts of the commands that need no socket, for the unit tests.
add_library(anel_command STATIC
  cli/listening.cpp
  export/export_folder.cpp
  read/client_filter.cpp read/cursor_file.cpp read/rows.cpp read/time_text.cpp
  status/status_view.cpp)
target_link_libraries(anel_command PUBLIC anel_flags anel_common ring_inspect ring_version fmt::fmt nlohmann_json::nlohmann_json PkgConfig::xxhash)

# Asking nodes for their status: `anel status` and `anel doctor` do it.
add_library(anel_ask STATIC status/ask_nodes.cpp)
target_link_libraries(anel_ask PUBLIC anel_command PRIVATE anel_client PkgConfig::zmq)

# `anel doctor` reads the ledger and the settings of a node.
add_library(anel_doctor STATIC
  doctor/clock.cpp doctor/keys.cpp doctor/network.cpp doctor/running.cpp
  doctor/volume.cpp)
target_link_libraries(anel_doctor PUBLIC anel_command ring_inspect ring_settings PRIVATE anel_ask ring_replicated)

# A ring of processes on this machine: `anel up` runs one, and the bench measures one.
add_library(anel_local_ring STATIC
  cli/commands.cpp cli/files_of_root.cpp cli/this_machine.cpp up/children.cpp up/local_ring.cpp)
target_link_libraries(anel_local_ring PUBLIC anel_command ring_settings PRIVATE anel_client anel_ask)

# Where the lines of `anel send --resume` and `--follow` come from. Writers of logs compress with gzip or zstd.
find_package(ZLIB REQUIRED)
add_library(anel_sources STATIC
  send/decompressor.cpp send/line_reader.cpp send/one_source.cpp send/state.cpp send/state_file.cpp
  send/follow/follower.cpp send/follow/log_files.cpp send/follow/log_folder.cpp send/follow/log_names.cpp
  send/follow/losses.cpp send/follow/match.cpp send/follow/waiting_files.cpp)
target_link_libraries(anel_sources PUBLIC anel_local_ring PRIVATE ZLIB::ZLIB PkgConfig::zstd)

add_executable(anel
  maintenance/backup.cpp cli/command_line.cpp cli/completion.cpp key/key.cpp key/key_change.cpp
  main.cpp maintenance/repair.cpp maintenance/reset.cpp maintenance/rotate.cpp maintenance/verify.cpp
  maintenance/prune.cpp maintenance/reader_names.cpp maintenance/settings.cpp
  doctor/command.cpp
  export/export.cpp
  mirror/command.cpp mirror/mirror.cpp
  send/command.cpp send/plain.cpp send/resuming.cpp send/resume_errors.cpp send/summary.cpp
  status/status.cpp
  up/demo.cpp up/up.cpp
  read/options.cpp read/read.cpp)
target_sources(anel PRIVATE read/chosen_source.cpp signing/prove.cpp signing/sign.cpp
                            signing/verify_signed.cpp)
target_link_libraries(anel PRIVATE ring_signing)
target_link_libraries(anel PRIVATE
  anel_client anel_local_ring anel_sources anel_ask anel_doctor ring_inspect ring_retention
  PkgConfig::zmq nlohmann_json::nlohmann_json)
