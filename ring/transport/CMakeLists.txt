# ZeroMQ sockets and monitors <-> inputs and actions of the core.
add_library(ring_transport STATIC
  address.cpp client_port.cpp control_port.cpp metrics_asker.cpp frames.cpp links.cpp own_host.cpp peers.cpp route.cpp
  sockets.cpp transport.cpp zap_handler.cpp
  guard/guard.cpp guard/guarded_port.cpp guard/public_port.cpp guard/refusal_log.cpp
  wire/codec.cpp wire/wire.cpp)
target_link_libraries(ring_transport PUBLIC anel_common ring_core ring_keys ring_version PkgConfig::zmq
                      PRIVATE fmt::fmt msgpack::cxx Threads::Threads)
# The test of rolling upgrades replaces the codec's functions at link time, so their callers must not inline them.
set_source_files_properties(wire/codec.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
