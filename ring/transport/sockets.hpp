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

#include "ring/services/keys/key_pair.hpp"
#include "ring/transport/address.hpp"

namespace anel {

/// How many threads of libzmq a node has: one for the token, one for all else.
inline constexpr int socket_threads = 2;

/// The limit of a handshake. It only clears away connections that are dead, so it is long enough for a slow link or an
/// overloaded machine: the side that connects decides when to give up, and the guard limits what strangers can hold.
/// Before 4.3.5, libzmq also disconnects clients of ZMTP 2, such as JeroMQ 0.3.6, after this time, although it serves them.
inline constexpr std::chrono::milliseconds handshake_timeout_max{30'000};

enum class SocketKind {
    client_port,   ///< ROUTER for clients
    feed_port,     ///< ROUTER for readers of the output
    control_port,  ///< ROUTER for other nodes
    control_peer,  ///< DEALER to one node's control port
    link_in,       ///< PAIR, bound; the predecessor connects
    link_out,      ///< PAIR to the successor
    zap_handler,   ///< REP for libzmq itself, which asks whether to let a peer in
};

/// A ZeroMQ socket that belongs to one thread. None of its operations waits.
///
/// A thread that wants to sleep until something comes has to know how ZMQ_FD works. It becomes readable when libzmq's
/// own threads have news for the socket. But every operation on the socket consumes such news as well, and then the
/// descriptor shows nothing, although a message may be there. So before the thread sleeps, it has to ask the socket
/// itself, except after a receive that found nothing.
///
/// For example, two messages arrive, and the thread reads one. The descriptor is silent now, and a poll() on it would
/// sleep although the second message is there. `drained_` is false then, so PollSet asks the socket first. It does not
/// ask every time, because that costs a system call or two, and a node has twenty sockets, of which a hop of the token
/// uses two.
class Socket {
public:
    explicit Socket(zmq::socket_t socket) : socket_{std::move(socket)}, descriptor_{socket_.get(zmq::sockopt::fd)} {}

    /// For options, bind() and connect().
    [[nodiscard]] zmq::socket_t& raw() {
        drained_ = false;
        return socket_;
    }
    /// @return whether there was a frame. Throws zmq::error_t.
    [[nodiscard]] bool receive(zmq::message_t& frame) {
        drained_ = !socket_.recv(frame, zmq::recv_flags::dontwait).has_value();
        in_message_ = !drained_ && frame.more();
        return !drained_;
    }
    /// Whether the next frame belongs to the same message as the last one.
    [[nodiscard]] bool in_message() const { return in_message_; }
    /// @return whether it was queued. Throws zmq::error_t (EHOSTUNREACH: the peer of a ROUTER is gone).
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
    bool drained_ = false;  ///< nothing is there, and the descriptor will show what comes
    bool in_message_ = false;
};

/// Closes connections whose other end has been silent for long. It may be slow, because the token's own timeouts find
/// silent nodes. Only the end that connects sends heartbeats, and it tells the other end after how much silence to
/// close. On a bound socket, libzmq's own heartbeats can end the process.
struct Heartbeat {
    std::chrono::milliseconds every{1000};
    std::chrono::milliseconds timeout{3000};
};
/// The kinds of peer that the ZAP handler is asked about (ZAP calls them domains).
inline constexpr auto zap_nodes = "nodes";
inline constexpr auto zap_clients = "clients";
inline constexpr auto zap_readers = "readers";
/// What CURVE adds to a frame. libzmq counts it, too, when it compares a frame with the limit.
inline constexpr std::size_t curve_bytes = 33;
/// What a socket needs to speak CURVE.
struct NodeKeys {
    KeyPair own;
    std::string other;  ///< the public key of the node that it connects to. A bound socket asks the ZAP handler instead
};
/// @param message_bytes_max  limit of one frame. A peer that sends a larger one is disconnected.
/// @param keys               a socket between nodes cannot be opened without them. With them, a port for clients or
///                           readers is encrypted, and lets in those that have a key.   Throws zmq::error_t.
[[nodiscard]] Socket open_socket(zmq::context_t& context, SocketKind kind, std::size_t message_bytes_max,
                                 Heartbeat heartbeat = {}, const NodeKeys& keys = {});

/// Binds a port at all addresses that a setting means (listening_hosts); port 0: a free one. Throws zmq::error_t.
/// @return the port
std::uint16_t listen_at(Socket& socket, const Endpoint& at);

/// The error for an address that cannot be bound: `address_in_use`, or `bad_configuration` for other reasons.
[[nodiscard]] tl::unexpected<Error> cannot_listen(std::string_view where, const zmq::error_t& error);

/// The port of a bound socket, which the system may have chosen.
[[nodiscard]] std::uint16_t bound_port(const zmq::socket_t& socket);

/// Ends a TCP connection to one of this node's ports. libzmq owns the descriptor, and may have closed it a moment ago.
/// Then another connection may have its number, which is cut only if it belongs to the same port.
void cut_connection(int descriptor, std::uint16_t port);
/// The same, but libzmq does not get what the kernel has received already, which may be megabytes for each connection.
void reset_connection(int descriptor, std::uint16_t port);
/// Bytes over a TCP connection, as the kernel counts them.
struct Traffic {
    std::uint64_t received = 0;
    std::uint64_t delivered = 0;  ///< sent, and acknowledged by the peer
};
/// None: the connection has ended.
[[nodiscard]] std::optional<Traffic> traffic_of(int descriptor);
/// The numeric host at the other end of a TCP connection; `unknown_address` if it has just ended.
[[nodiscard]] std::string peer_address(int descriptor);

/// What has happened to a connection of a socket.
enum class ConnectionEvent {
    opened,          ///< there is a TCP connection
    greeted,         ///< the ZeroMQ handshake is done
    bad_handshake,   ///< the handshake broke the protocol; `closed` of the same connection comes next
    left_handshake,  ///< the peer closed the connection during the handshake; `closed` comes next, too
    failed,          ///< no connection could be made; libzmq may try again
    closed,          ///< a connection is gone
};
struct MonitorEvent {
    ConnectionEvent event = ConnectionEvent::opened;
    int descriptor = -1;  ///< of the TCP connection. The next connection may have the same number
};

/// Listens to the connections of one socket. It must always be drained, and be destroyed before the socket.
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

/// What one cycle of the loop waits for. It is filled anew for each cycle.
class PollSet {
public:
    void clear() {
        descriptors_.clear();
        waiters_.clear();
    }
    void add(Socket& socket, bool& ready) { add(socket.descriptor_, {&socket, &ready}); }
    void add(int descriptor, bool& ready) { add(descriptor, {nullptr, &ready}); }
    /// Waits, and then sets the `ready` of everything that may have something to receive. @param at_most  none: waits
    /// for ever.
    void wait(std::optional<std::chrono::microseconds> at_most);

private:
    struct Waiter {
        Socket* socket = nullptr;  ///< null: a plain descriptor
        bool* ready = nullptr;
    };
    void add(int descriptor, Waiter waiter) {
        descriptors_.push_back({descriptor, POLLIN, 0});
        waiters_.push_back(waiter);
        *waiter.ready = false;
    }
    /// Asks the sockets whose descriptors may hide something. @return whether one of them has a message.
    [[nodiscard]] bool ask_undrained();

    std::vector<pollfd> descriptors_;
    std::vector<Waiter> waiters_;
};

}  // namespace anel
