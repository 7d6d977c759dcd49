# Removal, compression and indexing of rotated files, and the retention thread of a node.
add_library(ring_retention STATIC compress.cpp folder_checks.cpp inventory.cpp retention_thread.cpp prune.cpp
                                  removed_files.cpp word_indexer.cpp)
target_link_libraries(ring_retention PUBLIC ring_reading PRIVATE fmt::fmt Threads::Threads)
