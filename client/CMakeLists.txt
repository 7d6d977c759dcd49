# The client library; it depends only on common.
add_library(anel_client STATIC
  src/client.cpp src/dealer.cpp src/feed_source.cpp src/key.cpp src/links.cpp
  src/loopback_source.cpp src/options.cpp src/producer.cpp src/producer_state.cpp src/reader.cpp src/shell.cpp
  src/session/asker.cpp src/session/batch.cpp src/session/dialer.cpp src/session/holder_redirect.cpp src/session/session.cpp
  src/session/session_link.cpp src/session/session_replies.cpp)
target_include_directories(anel_client PUBLIC include)
target_link_libraries(anel_client PUBLIC anel_common Threads::Threads PRIVATE PkgConfig::zmq msgpack::cxx)
target_compile_options(anel_client PRIVATE -include${PROJECT_SOURCE_DIR}/common/text/format_instance.hpp)

# What users link: one archive, without our warnings and private headers.
add_library(anel_library STATIC $<TARGET_OBJECTS:anel_client> $<TARGET_OBJECTS:anel_common>)
add_library(anel::client ALIAS anel_library)
set_target_properties(anel_library PROPERTIES OUTPUT_NAME anel EXPORT_NAME client LINKER_LANGUAGE CXX)
target_include_directories(anel_library INTERFACE $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/client/include>
                                                  $<BUILD_INTERFACE:${PROJECT_SOURCE_DIR}/common/include>)
target_compile_features(anel_library INTERFACE cxx_std_23)
target_link_libraries(anel_library INTERFACE PkgConfig::zmq Threads::Threads)
# It may become part of somebody's shared library. None of its symbols is meant to be replaced at run time.
foreach(target anel_client anel_common)
  set_target_properties(${target} PROPERTIES POSITION_INDEPENDENT_CODE ON)
  target_compile_options(${target} PRIVATE -fno-semantic-interposition)
endforeach()

if(PROJECT_IS_TOP_LEVEL)
  include(install.cmake)
endif()
