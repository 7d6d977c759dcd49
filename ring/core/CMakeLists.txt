# The protocol as a pure state machine: no socket, file, clock, thread or randomness of its own.
add_library(ring_core STATIC
  node.cpp output_format.cpp sessions.cpp
  clients/client_refusals.cpp clients/client_requests.cpp clients/clients.cpp clients/own_client.cpp
  membership/calling.cpp membership/membership.cpp
  token/placed_bids.cpp token/results.cpp token/round_builder.cpp token/token_handler.cpp token/waking.cpp)
target_link_libraries(ring_core PRIVATE PkgConfig::xxhash)
target_link_libraries(ring_core PUBLIC common)
