# Tests of the client protocol, from Python against a real ring.
foreach(name protocol encodings envelopes)
  anel_test(${name})
endforeach()
anel_test(keys NEEDS reader_driver)

# The Python package of client/python: its session without sockets, its calls, rings that are killed and paused, and
# programs that are interrupted, fork, or end without a word.
foreach(name session units outages client)
  anel_test(python_${name})
endforeach()
anel_test(python_program)
anel_test(python_faults TIER full)
anel_test(python_logging TIER full PACKAGES python3-gunicorn)
anel_test(python_hosts TIER release
          PACKAGES python3-gunicorn uwsgi-plugin-python3 python3-uvicorn python3-celery python3-rq redis-tools)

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
set(producer ${python} ${CMAKE_CURRENT_SOURCE_DIR}/producer_test.py)
anel_test(producer_Python TIER full COMMAND ${producer} Python -v)
anel_test(producer_Cpp TIER full COMPILES PACKAGES libsqlite3-dev COMMAND ${producer} C++ -v)

# The readers of both libraries, and the programs of docs/guides/reading.md.
add_executable(reader_driver reader_driver.cpp)
target_link_libraries(reader_driver PRIVATE anel_client nlohmann_json::nlohmann_json)
anel_compile(cold reader_driver)
anel_test(reader TIER full NEEDS reader_driver)
anel_test(consumers NEEDS reader_driver)

# The Node.js module of client/node.
anel_test(node TIER full PACKAGES node)

# The conditional append of client/example/account.py.
anel_test(account)

# The clients of client/example/README.md. A language that is not installed is skipped, and the test says what is missing.
set(example ${python} ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py)
anel_test(example_Go TIER full PACKAGES languages golang-go COMMAND ${example} Go -v Consumer)
foreach(language Perl PHP Ruby Python)
  anel_test(example_${language} TIER full PACKAGES languages COMMAND ${example} ${language} -v Sender)
endforeach()
foreach(language Java Rust)
  anel_test(example_${language} TIER full COMPILES PACKAGES languages COMMAND ${example} ${language} -v Sender)
endforeach()
anel_test(go TIER release COMPILES PACKAGES go)  # Go is a large install
