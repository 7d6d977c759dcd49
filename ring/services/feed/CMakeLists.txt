# The feed: durable output for readers over ZeroMQ.
add_library(ring_feed STATIC cursors_ahead.cpp output_feed.cpp waiting_readers.cpp)
target_link_libraries(ring_feed PUBLIC anel_common ring_core ring_reading ring_transport PkgConfig::zmq
                      PRIVATE fmt::fmt Threads::Threads)
