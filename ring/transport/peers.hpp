// Connections to the control ports of the other nodes, for sending. What is lost is not sent again here, because the
// core repeats what matters.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <vector>

#include "ring/core/node_register.hpp"
#include "ring/transport/sockets.hpp"
#include "ring/transport/wire/codec.hpp"

namespace anel {

/// A connection to a node's control port. None: its address or key is not usable, or no socket is available now.
/// @param handshake_timeout  after this time libzmq tries again
[[nodiscard]] std::optional<Socket> connect_to_node(zmq::context_t& context, const Registration& node,
                                                    const KeyPair& own, std::chrono::milliseconds handshake_timeout,
                                                    Heartbeat heartbeat = {});

/// A node whose key is not known yet gets no answer to its handshake, so it has to time out and try again soon. But on a
/// slow link or an overloaded machine a handshake takes long. So the timeout begins at one second, and doubles each time
/// that it expires.
class Peers {
public:
    Peers(zmq::context_t& context, NodeId self, Incarnation incarnation, KeyPair key, Heartbeat heartbeat)
        : context_{context}, self_{self}, incarnation_{incarnation}, key_{std::move(key)}, heartbeat_{heartbeat} {}

    /// Sets the living nodes, and closes the connections to all others.
    void nodes_are(const Registrations& nodes);
    /// Never waits. The first message to a node opens the connection, and is queued until that is up.
    void send(NodeId to, const Control& message);

    void watch(PollSet& set);
    /// Reads what has happened to the connections.
    void receive();

    /// After the sockets are closed, messages that are on their way are still sent for this long.
    void finish(std::chrono::milliseconds linger);

private:
    using Clock = std::chrono::steady_clock;
    static constexpr std::chrono::milliseconds handshake_timeout_min{1000};
    static constexpr std::size_t queued_max = 256;

    struct Line {
        Line(zmq::context_t& context, Socket connected)
            : socket{std::move(connected)}, monitor{context, socket.raw()} {}
        Socket socket;
        Monitor monitor;
        Clock::time_point tries_since = Clock::now();  ///< when the present attempt to connect began
        std::vector<Bytes> queued;                     ///< copies of what waits in the socket for the connection
        bool is_up = false;
        bool has_events = false;
    };
    struct Peer {
        Registration at;
        std::unique_ptr<Line> line{};
        std::chrono::milliseconds handshake_timeout = handshake_timeout_min;
    };
    void send(Peer& peer, Bytes bytes);
    /// @return the timeout for the next handshake
    [[nodiscard]] static std::chrono::milliseconds read_events(Line& line, std::chrono::milliseconds timeout);

    zmq::context_t& context_;
    NodeId self_;
    Incarnation incarnation_;
    KeyPair key_;
    Heartbeat heartbeat_;
    std::map<NodeId, Peer> peers_;
};

}  // namespace anel
