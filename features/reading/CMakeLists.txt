# Reads messages from a data folder, and the commands read, watch, export, mirror and reader.
target_sources(ring_reading PRIVATE
  excerpt.cpp excerpt_source.cpp folder_reader.cpp folder_reader_check.cpp folder_reader_commit.cpp folder_reader_count.cpp
  folder_source.cpp reader_names.cpp round_lookup.cpp round_watch.cpp erased_list.cpp erased_text.cpp sequence_set.cpp)
target_sources(command_streams PRIVATE
  commands/csv_cell.cpp commands/rows.cpp commands/time_text.cpp commands/read/context.cpp commands/read/cursor_file.cpp
  commands/read/filtered_source.cpp commands/read/forwarder.cpp commands/read/match_rows.cpp commands/read/printer.cpp
  commands/read/saved_position.cpp commands/read/searcher.cpp commands/read/short_rows.cpp
  commands/retrying_source.cpp commands/field_rows.cpp commands/message_fields.cpp commands/read/count_rows.cpp
  commands/read/field_counter.cpp)
target_sources(commands PRIVATE commands/chosen_source.cpp commands/filter_flags.cpp)
target_sources(anel PRIVATE
  commands/reader.cpp commands/mirror/command.cpp commands/mirror/mirror.cpp commands/read/options.cpp
  commands/read/read.cpp commands/read/report.cpp commands/read/start.cpp)

# Optional: `anel export`.
target_sources(extra_streams PRIVATE commands/export/export_folder.cpp)
target_sources(anel PRIVATE commands/export/export.cpp)
