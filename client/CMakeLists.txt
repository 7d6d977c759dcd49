# The client library; it depends only on common.
add_library(anel_client STATIC
  src/client.cpp src/dealer.cpp src/error.cpp src/feed_source.cpp src/greeting.cpp src/key.cpp src/link.cpp src/options.cpp
  src/producer.cpp src/producer_state.cpp src/reader.cpp src/resolver.cpp src/shell.cpp
  src/session/batch.cpp src/session/holder_redirect.cpp src/session/session.cpp src/session/session_link.cpp
  src/session/session_replies.cpp)
target_include_directories(anel_client PUBLIC include)
add_library(anel::client ALIAS anel_client)
target_link_libraries(anel_client PUBLIC common Threads::Threads PRIVATE PkgConfig::zmq)
include(install.cmake)
