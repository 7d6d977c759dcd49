# Bytes, sockets on loopback, and settings.
add_executable(test_transport
  main.cpp random_messages.cpp test_client_keys.cpp test_codec.cpp test_envelopes.cpp test_hostile_bytes.cpp test_links.cpp test_own_host.cpp
  test_guard.cpp test_ports.cpp test_refusal_log.cpp test_settings.cpp test_sockets.cpp test_zap_handler.cpp)
target_link_libraries(test_transport PRIVATE ring_transport ring_daemon Boost::unit_test_framework fmt::fmt)
add_test(NAME unit.transport COMMAND test_transport)
set_tests_properties(unit.transport PROPERTIES LABELS unit TIMEOUT 400)
