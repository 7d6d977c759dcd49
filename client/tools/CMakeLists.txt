# The commands of `anel` that are only clients. They add their sources to the targets of ring/CMakeLists.txt.

# `anel send`. Its input may be compressed with gzip or zstd.
target_sources(command_streams PRIVATE
  send/decompressor.cpp send/input_format.cpp send/line_reader.cpp send/text_input.cpp send/unpacked_input.cpp)
target_sources(commands PRIVATE send/command.cpp send/plain.cpp send/pull.cpp send/pull_guard.cpp send/summary.cpp)

# Optional: `anel send --resume` and `--follow`.
target_sources(extra_streams PRIVATE send/one_source.cpp send/state.cpp send/state_file.cpp)
target_sources(extra_streams PRIVATE
  send/follow/endings.cpp send/follow/first_scan.cpp send/follow/follower.cpp send/follow/identity.cpp
  send/follow/log_files.cpp send/follow/log_folder.cpp send/follow/log_names.cpp send/follow/origin.cpp
  send/follow/unread_files.cpp send/follow/verdict.cpp)
target_sources(anel PRIVATE send/resume_errors.cpp send/resuming.cpp)

# Optional: the HTTP gateway.
target_sources(extra_streams PRIVATE gateway/body.cpp gateway/receipt.cpp gateway/request.cpp)
target_sources(anel PRIVATE gateway/expander.cpp gateway/gateway.cpp gateway/outbox.cpp gateway/command.cpp gateway/tokens.cpp)
