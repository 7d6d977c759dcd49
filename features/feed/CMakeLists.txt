# The feed: durable output for readers over ZeroMQ.
target_sources(ring_node PRIVATE cursors_ahead.cpp output_feed.cpp waiting_readers.cpp)
