// The part of our workarounds for libzmq that programs call. The others apply as soon as they are linked.
#pragma once

#include <zmq.hpp>

#include "common/base/descriptor.hpp"

namespace anel {

/// Gives a ZeroMQ socket TCP connections that we have accepted ourselves. It treats them like those of its own port.
class ConnectionHandover {
public:
    /// Takes the place of bind(). Throws zmq::error_t.
    explicit ConnectionHandover(zmq::socket_t& socket);

    /// Passes on a duplicate of the connection. Thread-safe. It blocks while libzmq has hundreds of them left to take.
    /// If it fails, the peer sees a connection that closes before the handshake, and tries again.
    void pass(const Descriptor& connection) const;

private:
    Descriptor sender_;
};

}  // namespace anel
