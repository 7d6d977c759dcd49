# Tests the wire format, the sockets (on the loopback interface), and the node's settings.
add_executable(unit_transport
  no_handshake_limit.cpp random_messages.cpp client_keys_test.cpp codec_test.cpp envelopes_test.cpp hostile_bytes_test.cpp links_test.cpp own_host_test.cpp
  guard_test.cpp ports_test.cpp refusal_log_test.cpp settings_test.cpp sockets_test.cpp workarounds_test.cpp zap_handler_test.cpp)
target_link_libraries(unit_transport PRIVATE ring_transport programs_shared ${CMAKE_DL_LIBS})
anel_test(transport TIER full SANITIZED ASAN TSAN COMMAND unit_transport)
