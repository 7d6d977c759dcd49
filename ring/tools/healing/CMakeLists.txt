# `anel repair --from`: replaces damaged output and indexes with verified copies from a backup or another replica.
add_library(ring_healing STATIC heal.cpp heal_index.cpp heal_source.cpp heal_text.cpp)
target_link_libraries(ring_healing PUBLIC ring_inspect)
