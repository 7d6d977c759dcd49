# Tests a node's monitoring: metrics, health warnings, the status page and its HTTP server.
add_executable(unit_monitoring ack_timer_test.cpp histogram_test.cpp http_access_test.cpp page_server_test.cpp
               observer_test.cpp cluster_health_test.cpp output_tail_test.cpp ring_picture_test.cpp slow_acks_test.cpp
               disk_watch_test.cpp progress_watch_test.cpp cgroup_test.cpp worker_test.cpp)
target_link_libraries(unit_monitoring PRIVATE aneld_node Threads::Threads)
anel_test(monitoring TIER full SANITIZED ASAN TSAN COMMAND unit_monitoring)
