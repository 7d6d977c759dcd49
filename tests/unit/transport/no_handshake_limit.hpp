// Keeps a busy machine from ending the connections of a test before they stand.
#pragma once

#include <atomic>

namespace anel::testing {

/// A connection to a control port has one second to be made, and one for its first handshake. Sockets that are
/// opened while this object lives have no such limits: see zmq_setsockopt() in no_handshake_limit.cpp.
///
/// A node whose key is refused learns that only by the limit, so its socket must be opened without this.
struct NoHandshakeLimit {
    NoHandshakeLimit() { lives = true; }
    NoHandshakeLimit(const NoHandshakeLimit&) = delete;
    NoHandshakeLimit& operator=(const NoHandshakeLimit&) = delete;
    ~NoHandshakeLimit() { lives = false; }
    static inline std::atomic<bool> lives{false};
};

}  // namespace anel::testing
