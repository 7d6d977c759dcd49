# What nodes and clients share: typed numbers, bytes, errors, the client protocol, the feed.
add_library(common STATIC
  certificate.cpp client_protocol.cpp endpoint.cpp escape.cpp feed_protocol.cpp msgpack/field_reader.cpp file_watch.cpp)
target_link_libraries(common PUBLIC anel_flags fmt::fmt PRIVATE msgpack::cxx)
