# Optional: the node of a ring that spans machines.
if(NOT NATS_INCLUDE_DIR OR NOT NATS_LIBRARY)
  return()
endif()

add_executable(aneld-nats health_monitor.cpp main.cpp replicated_backend.cpp)
target_link_libraries(aneld-nats PRIVATE ring_node ring_replication)
anel_compile(cold aneld-nats)
