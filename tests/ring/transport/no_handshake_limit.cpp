// Intercepts zmq_setsockopt() to implement NoHandshakeLimit.
#include <dlfcn.h>
#include <zmq.h>

#include "tests/ring/transport/no_handshake_limit.hpp"
#include "tests/support/intercept.hpp"

/// It stands in front of libzmq's own.
extern "C" int zmq_setsockopt(void* handle, int option, const void* value, std::size_t bytes) {
    using Set = int(void*, int, const void*, std::size_t);
    static const auto of_libzmq = reinterpret_cast<Set*>(::dlsym(RTLD_NEXT, "zmq_setsockopt"));
    const bool is_limit = option == ZMQ_HANDSHAKE_IVL || option == ZMQ_CONNECT_TIMEOUT;
    const int unlimited = 0;
    return of_libzmq(handle, option, is_limit && anel::testing::NoHandshakeLimit::is_active ? &unlimited : value,
                     bytes);
}
