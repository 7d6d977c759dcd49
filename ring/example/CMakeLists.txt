# A complete node in one file. `./dev test ring.example.small_node` builds it; `./dev up` does not.
add_executable(small_node EXCLUDE_FROM_ALL small_node.cpp)
target_link_libraries(small_node PRIVATE ring_driver ring_ledger ring_transport)
anel_compile(cold small_node)
