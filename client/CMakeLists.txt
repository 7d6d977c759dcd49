# The client library; it depends only on common.
add_library(anel_client STATIC
  client.cpp dealer.cpp error.cpp feed_source.cpp greeting.cpp key.cpp link.cpp options.cpp producer.cpp
  producer_state.cpp reader.cpp resolver.cpp shell.cpp
  session/batch.cpp session/holder_redirect.cpp session/session.cpp session/session_link.cpp session/session_replies.cpp)
add_library(anel::client ALIAS anel_client)
target_link_libraries(anel_client PUBLIC common Threads::Threads PRIVATE PkgConfig::zmq)
include(install.cmake)
