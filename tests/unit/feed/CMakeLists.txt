# Tests the feed without sockets: its codec, and its scheduling of readers.
add_executable(unit_feed codec_test.cpp waiting_readers_test.cpp)
target_link_libraries(unit_feed PRIVATE aneld_node)
anel_test(feed TIER full SANITIZED ASAN TSAN COMMAND unit_feed)
