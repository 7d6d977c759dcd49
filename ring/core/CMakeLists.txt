# The protocol as a pure state machine: no socket, file, clock, thread or randomness of its own.
add_library(ring_core STATIC
  node.cpp output_format.cpp sessions.cpp
  clients/answers.cpp clients/clients.cpp clients/hellos.cpp clients/known_clients.cpp clients/own_client.cpp
  clients/pushes.cpp clients/request_queue.cpp
  membership/calling.cpp membership/membership.cpp
  token/gathering.cpp token/spilled_bids.cpp token/results.cpp token/round_builder.cpp token/token_handler.cpp
  token/waking.cpp)
target_link_libraries(ring_core PRIVATE PkgConfig::xxhash)
target_link_libraries(ring_core PUBLIC common)
