# Filters messages, with the help of a word index for each archive.
target_sources(ring_reading PRIVATE chunk_search.cpp json_fields.cpp message_filter.cpp node_search.cpp prefilter.cpp search_text.cpp word_index.cpp)
