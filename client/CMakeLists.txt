# The client library; it depends only on common.
add_library(anel_client STATIC
  client.cpp dealer.cpp feed_source.cpp greeting.cpp key.cpp link.cpp options.cpp reader.cpp resolver.cpp shell.cpp
  outbox/outbox_file.cpp outbox/outbox_records.cpp
  session/batch.cpp session/following.cpp session/session.cpp session/session_link.cpp session/session_pinned.cpp
  session/session_replies.cpp)
add_library(anel::client ALIAS anel_client)
target_link_libraries(anel_client PUBLIC common Threads::Threads PRIVATE PkgConfig::zmq)
include(install.cmake)

# The parts of the commands that need no socket, for the unit tests.
add_library(anel_command STATIC
  command/listening.cpp
  command/export/export_folder.cpp
  command/read/client_filter.cpp command/read/cursor_file.cpp command/read/rows.cpp command/read/time_text.cpp
  command/send/log_folder.cpp command/send/state.cpp command/send/state_file.cpp
  command/status/status_view.cpp)
target_link_libraries(anel_command PUBLIC anel_flags common ring_inspect fmt::fmt nlohmann_json::nlohmann_json PkgConfig::xxhash)

# Asking nodes for their status: `anel status` and `anel doctor` do it.
add_library(anel_ask STATIC command/status/ask_nodes.cpp)
target_link_libraries(anel_ask PUBLIC anel_command PRIVATE anel_client PkgConfig::zmq)

# `anel doctor` reads the ledger and the settings of a node.
add_library(anel_doctor STATIC
  command/doctor/clock.cpp command/doctor/keys.cpp command/doctor/network.cpp command/doctor/running.cpp
  command/doctor/volume.cpp)
target_link_libraries(anel_doctor PUBLIC anel_command ring_inspect ring_settings PRIVATE anel_ask ring_replicated)

# A ring of processes on this machine: `anel up` runs one, and the bench measures one.
add_library(anel_local_ring STATIC
  command/commands.cpp command/up/children.cpp command/up/local_ring.cpp)
target_link_libraries(anel_local_ring PUBLIC anel_command PRIVATE anel_client anel_ask)

add_executable(anel
  command/backup.cpp command/command_line.cpp command/completion.cpp command/key.cpp command/key_change.cpp
  command/main.cpp command/repair.cpp command/rotate.cpp command/verify.cpp
  command/prune.cpp command/reader_names.cpp
  command/doctor/command.cpp
  command/export/export.cpp
  command/mirror/command.cpp command/mirror/mirror.cpp
  command/send/command.cpp command/send/follower.cpp command/send/line_reader.cpp
  command/send/one_source.cpp command/send/plain.cpp command/send/resuming.cpp command/send/rotation.cpp
  command/send/summary.cpp command/send/takeover.cpp
  command/status/status.cpp
  command/up/demo.cpp command/up/up.cpp
  command/read/options.cpp command/read/read.cpp)
target_sources(anel PRIVATE command/read/chosen_source.cpp command/signing/prove.cpp command/signing/sign.cpp
                            command/signing/verify_signed.cpp)
target_link_libraries(anel PRIVATE ring_signing)
target_link_libraries(anel PRIVATE
  anel_client anel_local_ring anel_ask anel_doctor ring_inspect ring_keeping CLI11::CLI11
  PkgConfig::zmq nlohmann_json::nlohmann_json)
