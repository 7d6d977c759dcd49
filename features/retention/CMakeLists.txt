# Deletes, compresses and indexes rotated files, and the commands settings, rotate and prune.
target_sources(ring_shared PRIVATE
  backup_failures.cpp compress.cpp folder_checks.cpp inventory.cpp output_check.cpp prune.cpp
  removed_files.cpp retention_thread.cpp word_indexer.cpp)
target_sources(commands PRIVATE commands/rotation.cpp)
target_sources(anel PRIVATE commands/prune.cpp commands/rotate.cpp commands/settings.cpp)
