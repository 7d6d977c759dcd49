# What becomes of finished files of the output, and the thread of a node that sees to it.
add_library(ring_keeping STATIC compress.cpp keeper.cpp prune.cpp)
target_link_libraries(ring_keeping PUBLIC ring_reading PRIVATE fmt::fmt spdlog::spdlog Threads::Threads)
