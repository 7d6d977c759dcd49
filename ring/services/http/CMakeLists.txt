# HTTP and TLS, for the status page, the gateway and the monitoring pages of NATS. Only this folder includes Boost.Asio and
# Boost.Beast, because their templates take half a minute to compile.
add_library(ring_http STATIC client.cpp connection.cpp reloaded_file.cpp server.cpp server_certificate.cpp)
target_link_libraries(ring_http PUBLIC anel_common PRIVATE ring_os ring_transport Boost::headers OpenSSL::SSL Threads::Threads)
