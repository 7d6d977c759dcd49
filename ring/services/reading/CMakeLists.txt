# The reader of messages: everything that reads a data folder goes through it.
add_library(ring_reading STATIC
  chunk_search.cpp durable_rounds.cpp excerpt.cpp excerpt_source.cpp folder_reader.cpp folder_reader_commit.cpp
  folder_source.cpp message_filter.cpp node_search.cpp opened_ledger.cpp reader_names.cpp round_watch.cpp search.cpp
  search_text.cpp word_index.cpp)
target_link_libraries(ring_reading PUBLIC ring_ledger PRIVATE ring_keys PkgConfig::xxhash)
