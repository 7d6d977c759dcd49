// Opens sockets and reads their monitors. The options of each kind of socket are set here and nowhere else.
#pragma once

#include <poll.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>
#include <zmq.hpp>

#include "common/os/address.hpp"
#include "ring/transport/key_pair.hpp"

namespace anel {

/// The number of libzmq I/O threads: one for the token, and one for everything else.
inline constexpr int socket_threads = 2;

/// This timeout is long, to allow for slow networks and overloaded machines. It only needs to clean up dead
/// connections, because connecting peers have their own timeouts and the Guard limits unauthenticated connections.
/// Before 4.3.5, libzmq also disconnects working ZMTP 2 clients, such as JeroMQ 0.3.6, after this time.
inline constexpr std::chrono::milliseconds handshake_timeout_max{30'000};

enum class SocketKind {
    client_port,   ///< ROUTER for clients
    feed_port,     ///< ROUTER for readers of the output
    control_port,  ///< ROUTER for other nodes
    control_peer,  ///< DEALER to one node's control port
    link_in,       ///< PAIR that the previous node in the ring connects to
    link_out,      ///< PAIR that connects to the next node in the ring
    zap_handler,   ///< REP for libzmq's authentication requests
};

/// A non-blocking ZeroMQ socket that belongs to one thread.
///
/// ZMQ_FD is edge-triggered. It becomes readable when libzmq's threads notify the socket, but any socket operation
/// consumes those notifications, even if a message is still queued. A thread must therefore query the socket before
/// sleeping, unless its last operation was a receive that found nothing.
///
/// For example, two messages arrive and the thread reads one. The descriptor is no longer readable, so poll() would
/// miss the second message. Because `drained_` is false, PollSet queries the socket first. PollSet does not query
/// sockets that are known to be empty, because each query costs a system call or two and most of a node's sockets are
/// idle.
class Socket {
public:
    explicit Socket(zmq::socket_t socket) : socket_{std::move(socket)}, descriptor_{socket_.get(zmq::sockopt::fd)} {}

    /// Returns the underlying socket, for setting options, binding and connecting.
    [[nodiscard]] zmq::socket_t& raw() {
        drained_ = false;
        return socket_;
    }
    /// @return true if a frame was received. Throws zmq::error_t.
    [[nodiscard]] bool receive(zmq::message_t& frame) {
        drained_ = !socket_.recv(frame, zmq::recv_flags::dontwait).has_value();
        in_message_ = !drained_ && frame.more();
        return !drained_;
    }
    /// Whether the next frame belongs to the same message as the last one.
    [[nodiscard]] bool in_message() const { return in_message_; }
    /// Returns whether the frame was queued. Throws zmq::error_t, with EHOSTUNREACH if a ROUTER's peer has
    /// disconnected.
    [[nodiscard]] bool send(zmq::message_t& frame, zmq::send_flags flags = zmq::send_flags::none) {
        drained_ = false;
        flags = flags | zmq::send_flags::dontwait;
        if (socket_.send(frame, flags)) return true;
        // libzmq checks only once a millisecond whether the queue has drained. Reading the events forces a check.
        static_cast<void>(socket_.get(zmq::sockopt::events));
        return socket_.send(frame, flags).has_value();
    }

private:
    friend class PollSet;
    [[nodiscard]] bool has_message() {
        drained_ = (socket_.get(zmq::sockopt::events) & ZMQ_POLLIN) == 0;
        return !drained_;
    }

    zmq::socket_t socket_;
    int descriptor_;
    bool drained_ = false;  ///< the queue is empty, and the descriptor will signal the next message
    bool in_message_ = false;
};

/// The settings for TCP keepalive, which closes connections to vanished machines. Detection does not need to be fast,
/// because the token timeouts already catch failed nodes.
///
/// We do not use ZeroMQ's own heartbeats, because they wait behind large messages, and so end slow connections.
struct Heartbeat {
    std::chrono::milliseconds every{1000};
    std::chrono::milliseconds timeout{3000};
};
/// The ZAP domains, one for each kind of peer.
inline constexpr auto zap_nodes = "nodes";
inline constexpr auto zap_clients = "clients";
inline constexpr auto zap_readers = "readers";
/// CURVE's overhead per frame, which libzmq counts toward the size limit.
inline constexpr std::size_t curve_bytes = 33;
/// The CURVE keys of a socket.
struct NodeKeys {
    KeyPair own;
    std::string other;  ///< the remote node's public key; bound sockets use the ZAP handler instead
};
/// Throws zmq::error_t.
/// @param message_bytes_max  the frame size limit. A peer that exceeds it is disconnected
/// @param keys  required for sockets between nodes. On client and feed ports, they enable encryption and authentication
[[nodiscard]] Socket open_socket(zmq::context_t& context, SocketKind kind, std::size_t message_bytes_max,
                                 Heartbeat heartbeat = {}, const NodeKeys& keys = {});

/// Binds to every address from listening_hosts(), and returns the port. Port 0 selects a free port. Throws
/// zmq::error_t.
std::uint16_t listen_at(Socket& socket, const Endpoint& at);

/// The error for an address that cannot be bound: `address_in_use`, or `bad_configuration` for other reasons.
[[nodiscard]] std::unexpected<Error> cannot_listen(std::string_view where, const zmq::error_t& error);

/// Closes a TCP connection to one of this node's ports. libzmq owns the descriptor, and may have just closed and reused
/// it. To avoid closing an unrelated connection, this does nothing unless the descriptor still belongs to `port`.
void cut_connection(int descriptor, std::uint16_t port);
/// Like cut_connection(), but also discards the kernel's receive buffer, which can hold megabytes per connection.
void reset_connection(int descriptor, std::uint16_t port);
/// The kernel's byte counters for a TCP connection.
struct Traffic {
    std::uint64_t received = 0;
    std::uint64_t delivered = 0;  ///< sent, and acknowledged by the peer
};
/// Returns nullopt if the connection has closed.
[[nodiscard]] std::optional<Traffic> traffic_of(int descriptor);

/// An event on one of a socket's connections.
enum class ConnectionEvent {
    opened,           ///< a TCP connection was established
    greeted,          ///< the ZeroMQ handshake is done
    bad_handshake,    ///< the handshake violated the protocol; followed by `closed`
    left_handshake,   ///< the peer closed the connection during the handshake; followed by `closed`
    reset_handshake,  ///< the same with a TCP reset, as when the peer has not read all that we sent
    failed,           ///< no connection could be made; libzmq may try again
    closed,           ///< the connection was closed
};
struct MonitorEvent {
    ConnectionEvent event = ConnectionEvent::opened;
    int descriptor = -1;  ///< the TCP descriptor, which a later connection may reuse
};

/// Monitors the connections of one socket. The caller must keep reading its events, and must destroy the monitor before
/// the socket.
class Monitor {
public:
    Monitor(zmq::context_t& context, zmq::socket_t& of);
    Monitor(const Monitor&) = delete;
    Monitor& operator=(const Monitor&) = delete;
    ~Monitor();
    [[nodiscard]] std::optional<MonitorEvent> next();
    [[nodiscard]] Socket& socket() { return events_; }

private:
    zmq::socket_t& of_;
    Socket events_;
};

/// The sockets and descriptors to wait on. The set is rebuilt for each loop cycle.
class PollSet {
public:
    void clear() {
        descriptors_.clear();
        waiters_.clear();
    }
    void add(Socket& socket, bool& ready) { add(socket.descriptor_, {&socket, &ready}); }
    void add(int descriptor, bool& ready) { add(descriptor, {nullptr, &ready}); }
    /// Waits, and then sets the `ready` flag of each item that may be readable.
    /// @param at_most  the timeout, or nullopt to wait forever
    void wait(std::optional<std::chrono::microseconds> at_most);

private:
    struct Waiter {
        Socket* socket = nullptr;  ///< null for a plain descriptor
        bool* ready = nullptr;
    };
    void add(int descriptor, Waiter waiter) {
        descriptors_.push_back({descriptor, POLLIN, 0});
        waiters_.push_back(waiter);
        *waiter.ready = false;
    }

    std::vector<pollfd> descriptors_;
    std::vector<Waiter> waiters_;
};

}  // namespace anel
