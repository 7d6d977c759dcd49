# The client protocol from another language, against a real ring; needs python3-zmq and python3-msgpack.
add_test(NAME interop COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/protocol_test.py $<TARGET_FILE_DIR:aneld>)
add_test(NAME interop.encodings
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/encodings_test.py $<TARGET_FILE_DIR:aneld>)
add_test(NAME interop.envelopes
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/envelopes_test.py $<TARGET_FILE_DIR:aneld>)
add_test(NAME interop.keys COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/keys_test.py $<TARGET_FILE_DIR:aneld>)
# The Python package of client/python: its session without sockets, then under rings that are killed and paused,
# then in programs that are interrupted, fork, or end without a word.
add_test(NAME interop.python_session COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/python_session_test.py)
add_test(NAME interop.python_session_trouble
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/python_session_trouble_test.py)
add_test(NAME interop.python_parts COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/python_parts_test.py)
add_test(NAME interop.python_client
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/python_client_test.py $<TARGET_FILE_DIR:aneld>)
add_test(NAME interop.python_program
         COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/python_program_test.py $<TARGET_FILE_DIR:aneld>)
set_tests_properties(interop interop.encodings interop.envelopes interop.keys interop.python_session interop.python_client
                     interop.python_session_trouble interop.python_parts interop.python_program
                     PROPERTIES LABELS interop TIMEOUT 180)

# The clients of docs/CLIENTS.md. A language that is not installed is skipped, and the test says what is missing.
foreach(language JavaScript Perl PHP Ruby Java Rust Python)
  set(test interop.example_${language})
  add_test(NAME ${test} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py $<TARGET_FILE_DIR:aneld>
                                ${CMAKE_CURRENT_BINARY_DIR}/${language} ${language})
  set_tests_properties(${test} PROPERTIES LABELS interop TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()
