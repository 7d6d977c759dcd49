// Connections to the control ports of the other nodes, for sending. What is lost is not sent again here, because the
// core repeats what matters.
#pragma once

#include <map>

#include "ring/core/node_register.hpp"
#include "ring/transport/sockets.hpp"
#include "ring/transport/wire/codec.hpp"

namespace anel {

/// A connection to a node's control port. None: its address or key is not usable, or no socket is available now.
[[nodiscard]] std::optional<Socket> connect_to_node(zmq::context_t& context, const Registration& node,
                                                    const KeyPair& own, Heartbeat heartbeat = {});

class Peers {
public:
    Peers(zmq::context_t& context, NodeId self, Incarnation incarnation, KeyPair key, Heartbeat heartbeat)
        : context_{context}, self_{self}, incarnation_{incarnation}, key_{std::move(key)}, heartbeat_{heartbeat} {}

    /// Sets the living nodes, and closes the connections to all others.
    void nodes_are(const Registrations& nodes);
    /// Never waits. The first message to a node opens the connection, and is queued until that is up.
    void send(NodeId to, const Control& message);

    /// After the sockets are closed, messages that are on their way are still sent for this long.
    void finish(std::chrono::milliseconds linger);

private:
    struct Peer {
        Registration at;
        std::optional<Socket> socket;
    };

    zmq::context_t& context_;
    NodeId self_;
    Incarnation incarnation_;
    KeyPair key_;
    Heartbeat heartbeat_;
    std::map<NodeId, Peer> peers_;
};

}  // namespace anel
