# What becomes of finished files of the output, and the thread of a node that sees to it.
add_library(ring_retention STATIC compress.cpp retention_thread.cpp prune.cpp)
target_link_libraries(ring_retention PUBLIC ring_reading PRIVATE fmt::fmt spdlog::spdlog Threads::Threads)
