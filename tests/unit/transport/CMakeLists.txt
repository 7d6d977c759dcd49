# Bytes, sockets on loopback, and settings.
add_executable(unit_transport
  main.cpp random_messages.cpp client_keys_test.cpp codec_test.cpp envelopes_test.cpp hostile_bytes_test.cpp links_test.cpp own_host_test.cpp
  guard_test.cpp ports_test.cpp refusal_log_test.cpp settings_test.cpp sockets_test.cpp zap_handler_test.cpp)
target_link_libraries(unit_transport PRIVATE ring_transport ring_daemon Boost::unit_test_framework fmt::fmt)
anel_test(transport SANITIZED ASAN TSAN COMMAND unit_transport)
