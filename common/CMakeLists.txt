# What nodes and clients share: typed numbers, bytes, errors, the client protocol, the feed, and the readers' code.
add_library(anel_common STATIC
  base64.cpp certificate.cpp client_protocol.cpp endpoint.cpp escape.cpp feed_protocol.cpp feed_search.cpp file_watch.cpp
  text_scan.cpp msgpack/field_reader.cpp msgpack/later_fields.cpp
  reading/cursor.cpp reading/named_reader.cpp reading/round_text.cpp reading/source.cpp reading/tailer.cpp)
target_link_libraries(anel_common PUBLIC anel_flags fmt::fmt tl::expected PRIVATE msgpack::cxx)
target_include_directories(anel_common PUBLIC include)
