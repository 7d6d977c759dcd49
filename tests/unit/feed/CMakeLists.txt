# The feed without sockets: its codec, and who is answered when.
add_executable(unit_feed main.cpp codec_test.cpp waiting_readers_test.cpp)
target_link_libraries(unit_feed PRIVATE ring_feed Boost::unit_test_framework)
anel_test(feed SANITIZED ASAN TSAN COMMAND unit_feed)
