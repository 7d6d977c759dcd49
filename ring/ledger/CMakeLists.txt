# The ledger on the shared volume. Its modules build on each other: output (output.txt and the rotated files),
# index (where each round is), journal (segments and checkpoints), and the top-level APIs for nodes and for tools.
add_library(ring_ledger STATIC
  output/archive.cpp
  output/discarded_text.cpp
  output/output_reader.cpp
  output/output_writer.cpp
  output/manifest_file.cpp
  output/removals.cpp
  index/round_index.cpp
  index/text_sums.cpp
  journal/checkpoint_file.cpp
  journal/untrimmed_journal.cpp
  journal/segment.cpp
  journal/spares.cpp
  journal/sync_thread.cpp
  check_start.cpp
  checkpoint_thread.cpp
  data_folder.cpp
  durable_rounds.cpp
  file_ledger.cpp
  foreign_text.cpp
  last_backup.cpp
  last_block.cpp
  ledger_file.cpp
  grant.cpp
  output_recovery.cpp
  register_files.cpp
  open.cpp
  opened_ledger.cpp
  output_settings.cpp
  read.cpp
  record.cpp
  snapshot.cpp
 )
target_link_libraries(ring_ledger PRIVATE PkgConfig::xxhash PkgConfig::zstd)
target_link_libraries(ring_ledger PUBLIC common_system)
