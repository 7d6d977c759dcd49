target_sources(ring_engines PRIVATE nats_copies.cpp nats_text.cpp)
target_link_libraries(ring_engines PUBLIC nlohmann_json::nlohmann_json)

find_path(NATS_INCLUDE_DIR nats/nats.h)
find_library(NATS_LIBRARY nats)
# libnats uses OpenSSL, too. Here it is needed for monitoring pages with TLS, and for the public half of an nkey.
find_package(OpenSSL 3)
if(NATS_INCLUDE_DIR AND NATS_LIBRARY AND OPENSSL_FOUND)
  target_sources(ring_engines PRIVATE nats_check.cpp nats_connection.cpp nats_doctor.cpp nats_engine.cpp nats_consumer.cpp
                                      nats_log.cpp nats_login.cpp nats_pages.cpp nats_register.cpp nats_watch.cpp)
  target_sources(ring_engines PRIVATE nats_value.cpp)
  target_include_directories(ring_engines SYSTEM PRIVATE ${NATS_INCLUDE_DIR})
  target_link_libraries(ring_engines PRIVATE ${NATS_LIBRARY} OpenSSL::SSL ring_transport Boost::headers Threads::Threads)
else()
  message(STATUS "without libnats or OpenSSL: nodes of this build cannot have a ledger on NATS")
  target_sources(ring_engines PRIVATE no_nats.cpp)
endif()
