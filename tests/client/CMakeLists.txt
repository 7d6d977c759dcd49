# Tests of the client protocol, and of the libraries in C++ and Python together.
anel_unit_program(unit_client . USES anel_client common_system PkgConfig::zmq ${CMAKE_DL_LIBS})
target_compile_definitions(unit_client PRIVATE TRACES="${PROJECT_SOURCE_DIR}/tests/traces")
anel_test(unit TIER full SANITIZED ASAN TSAN COMMAND unit_client)

anel_test(protocol)
anel_test(encodings)
anel_test(envelopes)
anel_test(keys NEEDS reader_driver)

# Both libraries in a forked child.
add_executable(fork_driver fork_driver.cpp)
target_link_libraries(fork_driver PRIVATE anel_client)
anel_compile(cold fork_driver)
anel_test(fork NEEDS fork_driver)

# Idempotency keys in both libraries.
add_executable(keyed_driver keyed_driver.cpp)
target_link_libraries(keyed_driver PRIVATE anel_client)
anel_compile(cold keyed_driver)
anel_test(idempotency NEEDS keyed_driver)

# The producers of both libraries.
anel_test(comparison SANITIZED)
set(producer ${python} ${CMAKE_CURRENT_SOURCE_DIR}/producer_test.py)
anel_test(producer_Python TIER full COMMAND ${producer} Python -v)
anel_test(producer_Cpp TIER full COMPILES PACKAGES libsqlite3-dev COMMAND ${producer} C++ -v)

# The readers of both libraries, and the programs of docs/guides/reading.md.
add_executable(reader_driver reader_driver.cpp)
target_link_libraries(reader_driver PRIVATE anel_client nlohmann_json::nlohmann_json)
anel_compile(cold reader_driver)
anel_test(reader TIER full NEEDS reader_driver)
anel_test(consumers NEEDS reader_driver)
anel_test(redirect SANITIZED NEEDS senders)
anel_test(sequences SANITIZED)
anel_test(client_resources TIER full)
anel_test(dns_changes TIER full SANITIZED)
anel_test(outages TIER full PACKAGES e2fsprogs iproute2 iptables)
anel_test(slow_link TIER full SANITIZED)

add_executable(senders senders.cpp)
target_link_libraries(senders PRIVATE anel_client)
anel_compile(cold senders)
