// Outgoing connections to the other nodes' control ports. Lost messages are not resent here, because the core
// retransmits the important ones.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <vector>

#include "ring/core/node_register.hpp"
#include "ring/transport/sockets.hpp"
#include "ring/transport/wire/codec.hpp"

namespace anel {

/// Connects to a node's control port. Returns nullopt if its address or key is invalid, or no socket is available.
/// @param handshake_timeout  how long libzmq waits before retrying
[[nodiscard]] std::optional<Socket> connect_to_node(zmq::context_t& context, const Registration& node,
                                                    const KeyPair& own, std::chrono::milliseconds handshake_timeout,
                                                    Heartbeat heartbeat = {});

/// The handshake timeout starts at one second and doubles each time it expires. The initial timeout is short because a
/// peer ignores us until it has learned our key, so we need to retry quickly. Doubling allows for slow networks and
/// overloaded machines.
class Peers {
public:
    Peers(zmq::context_t& context, NodeId self, Incarnation incarnation, KeyPair key, Heartbeat heartbeat)
        : context_{context}, self_{self}, incarnation_{incarnation}, key_{std::move(key)}, heartbeat_{heartbeat} {}

    /// Sets the list of live nodes, and closes the connections to all others.
    void nodes_are(const Registrations& nodes);
    /// Never blocks. The first message to a node opens the connection, and is queued until the connection is up.
    void send(NodeId to, const Control& message);

    void watch(PollSet& set);
    /// Processes connection events.
    void receive();

    /// Sets how long libzmq keeps trying to deliver queued messages after the sockets are closed.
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
        Clock::time_point tries_since = Clock::now();  ///< when the current connection attempt started
        std::vector<Bytes> queued;  ///< messages sent while connecting, kept for resending if the socket is reopened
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
