# The ledger on the shared volume. Its modules build on each other: disk (system calls), output (output.txt and the
# rotated files), journal (segments, records, checkpoints, index), and here what a node calls.
add_library(ring_ledger STATIC
  disk/crc32c.cpp
  disk/durable_file.cpp
  disk/env.cpp
  disk/file_lock.cpp
  disk/files.cpp
  disk/folder.cpp
  disk/folder_lock.cpp
  disk/folder_errors.cpp
  disk/mapped_page.cpp
  disk/path_walk.cpp
  disk/power_cut_risk.cpp
  disk/privilege.cpp
  output/archive.cpp
  output/output_rotated.cpp
  output/output_next_file.cpp
  output/output_reader.cpp
  output/output_writer.cpp
  output/manifest_file.cpp
  journal/checkpoint_file.cpp
  journal/untrimmed_journal.cpp
  journal/ledger_file.cpp
  journal/record.cpp
  journal/round_index.cpp
  journal/segment.cpp
  journal/spares.cpp
  journal/sync_thread.cpp
  journal/text_sums.cpp
  bid_files.cpp
  check_contains.cpp
  check_start.cpp
  checkpoint_thread.cpp
  file_ledger.cpp
  markers.cpp
  newest_segment.cpp
  grant.cpp
  recover_output.cpp
  register_files.cpp
  open.cpp
  output_settings.cpp
  read.cpp)
# Their short private names would clash with those of other files.
set_source_files_properties(disk/path_walk.cpp disk/privilege.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
target_link_libraries(ring_ledger PRIVATE PkgConfig::xxhash PkgConfig::zstd)
target_link_libraries(ring_ledger PUBLIC common Threads::Threads)
