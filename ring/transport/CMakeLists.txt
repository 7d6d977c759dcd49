# Translates between ZeroMQ sockets and the core's inputs and actions.
add_library(ring_transport STATIC
  client_keys.cpp metrics_asker.cpp frames.cpp links.cpp own_host.cpp
  peers.cpp ring_network.cpp sockets.cpp transport.cpp zap_handler.cpp
  guard/gate.cpp guard/guard.cpp guard/guarded_port.cpp guard/outbox.cpp guard/public_port.cpp guard/refusal_log.cpp
  wire/codec.cpp wire/wire.cpp)
target_link_libraries(ring_transport PUBLIC common_system ring_core ring_version PkgConfig::zmq
                      PRIVATE msgpack::cxx Threads::Threads INTERFACE $<TARGET_OBJECTS:libzmq_workarounds>)
add_dependencies(ring_transport libzmq_workarounds)
# The rolling upgrade test replaces the codec's functions at link time, so their callers must not inline them.
set_source_files_properties(wire/codec.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
