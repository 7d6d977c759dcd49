# Real nodes on loopback: life, death, wrong configuration, hostile peers, nodes that are stopped at exact places, disks
# that are full or fail, restarts of everything, real input, outside hands, clients in trouble, bounds on memory, readers
# of feeds, large binary messages, exports, new files of the output, the journal of a long epoch, IPv4 and IPv6, names that go
# on to other addresses (which only root can test), clients with keys. Needs python3-zmq and python3-msgpack.
foreach(part admission life http terminal doctor configuration hostile fencing disk restart real_input outside clients bounds feed large
             export rotation journal addresses names keys send)
  add_test(NAME process.${part}
           COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py $<TARGET_FILE_DIR:aneld>)
  set_tests_properties(process.${part} PROPERTIES LABELS process TIMEOUT 600 SKIP_RETURN_CODE 77)
endforeach()
add_executable(senders parts/senders.cpp)
target_link_libraries(senders PRIVATE anel_client)
# They measure memory and time, which the sanitizers multiply.
if(ANEL_SANITIZE)
  set_tests_properties(process.bounds process.large PROPERTIES DISABLED ON)
endif()
