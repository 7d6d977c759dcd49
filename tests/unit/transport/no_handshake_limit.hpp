// Disables the connect and handshake timeouts, so that tests do not lose connections on a busy machine.
#pragma once

#include <atomic>

namespace anel::testing {

/// A connection to a control port normally has one second to connect, and another for its first handshake. Sockets that
/// are opened while this object exists have no such timeouts; see zmq_setsockopt() in no_handshake_limit.cpp.
/// A node detects that its key was rejected only through the timeout, so do not use this class in such tests.
struct NoHandshakeLimit {
    NoHandshakeLimit() { is_active = true; }
    NoHandshakeLimit(const NoHandshakeLimit&) = delete;
    NoHandshakeLimit& operator=(const NoHandshakeLimit&) = delete;
    ~NoHandshakeLimit() { is_active = false; }
    static inline std::atomic<bool> is_active{false};
};

}  // namespace anel::testing
