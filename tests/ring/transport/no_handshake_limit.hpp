// Disables the connect and handshake timeouts, so that tests do not lose connections on a busy machine.
#pragma once

#include <atomic>

namespace anel::testing {

/// Disables the connect and handshake timeouts (normally one second each) for sockets that are opened while this object
/// exists; see no_handshake_limit.cpp. Do not use it in tests of rejected keys, because a node detects a rejection only
/// through the timeout.
struct NoHandshakeLimit {
    NoHandshakeLimit() { is_active = true; }
    NoHandshakeLimit(const NoHandshakeLimit&) = delete;
    NoHandshakeLimit& operator=(const NoHandshakeLimit&) = delete;
    ~NoHandshakeLimit() { is_active = false; }
    static inline std::atomic<bool> is_active{false};
};

}  // namespace anel::testing
