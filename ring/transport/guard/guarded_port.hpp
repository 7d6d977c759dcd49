// Binds a socket to a port, and limits its number of connections.
//
// When a new connection exceeds the limit, the port closes the oldest connection that has never sent a message. If all
// the others have sent one, it closes the new connection. Active clients therefore stay connected, and attackers cannot
// exhaust the port with idle connections.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "ring/transport/guard/guard.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

class GuardedPort {
public:
    /// Strangers are never served, so they are the first to go when memory runs low.
    enum class Audience { served, strangers };

    /// Throws zmq::error_t if the address cannot be bound.
    /// @param of  must outlive this object
    /// @param open  counts the open connections. Pass null for a port between nodes, which is exempt from the memory
    ///     limit
    GuardedPort(Guard& guard, zmq::context_t& context, Socket& of, const Endpoint& at, std::size_t connections_max,
                std::atomic<std::uint64_t>* open)
        : GuardedPort{guard, context, of, [&] { return listen_at(of, at); }, connections_max, open} {}
    /// @param listen  makes the socket take connections, and returns their port
    GuardedPort(Guard& guard, zmq::context_t& context, Socket& of, const std::function<std::uint16_t()>& listen,
                std::size_t connections_max, std::atomic<std::uint64_t>* open, Audience audience = Audience::served);
    GuardedPort(const GuardedPort&) = delete;
    GuardedPort& operator=(const GuardedPort&) = delete;
    ~GuardedPort();

    /// The bound port, which the system may have chosen.
    [[nodiscard]] std::uint16_t port() const { return port_; }
    /// Calls `ended` on the guard's thread when this descriptor's current connection closes, or immediately if it is
    /// already closed. Only one connection per port can be watched, and it is never closed to make room for others.
    /// Thread-safe.
    void when_ended(int descriptor, std::function<void()> ended);

private:
    friend class Guard;  // the guard's thread calls everything below
    struct Known {
        std::uint64_t serial = 0;  ///< higher for a newer connection
        std::string address;
        bool cut = false;
    };

    void watch(PollSet& set) { set.add(monitor_.socket(), has_events_); }
    [[nodiscard]] bool is_public() const { return open_ != nullptr; }
    [[nodiscard]] bool has_handshakes() const { return !unauthenticated_.empty(); }
    [[nodiscard]] bool may_take_memory() const { return has_handshakes() || (is_public() && !connections_.empty()); }
    void read_events();
    /// Closes all connections, discards their unread data, and returns how many were closed.
    std::size_t cut_all();
    /// Like cut_all(), but only for unauthenticated connections.
    /// @param allowed  if set, only connections that have sent more than this many bytes are closed
    std::size_t cut_unauthenticated(std::optional<std::uint64_t> allowed);

    [[nodiscard]] const char* why_refused() const;
    void opened(int descriptor);
    void closed(int descriptor);
    /// Stops counting the connection against the limit.
    void give_up(int descriptor, Known& known);

    Guard& guard_;
    std::size_t connections_max_;
    std::atomic<std::uint64_t>* open_;
    Audience audience_;
    bool encrypted_;
    bool is_link_;     ///< nodes close links at any time, also during the handshake
    Monitor monitor_;  ///< created before binding, so that it sees every connection
    std::uint16_t port_;
    std::map<int, Known> connections_;
    std::size_t uncut_ = 0;
    std::size_t ungreeted_ = 0;  ///< how many connections have not finished their handshake
    std::uint64_t last_serial_ = 0;
    std::uint64_t greeted_serial_ = 0;  ///< no later connection has finished its handshake
    /// Connections up to this serial number have a reliable `address`. We look up a peer's address by descriptor, so it
    /// could be wrong if the descriptor had already been closed and reused. libzmq reports a disconnect before closing
    /// the descriptor, so the address is confirmed once we have read all pending events without seeing one.
    std::uint64_t confirmed_serial_ = 0;
    std::map<std::uint64_t, int> silent_;  ///< open connections that may not have sent anything yet, by serial
    /// Open connections on an encrypted port that are not known to have completed their handshake.
    std::set<int> unauthenticated_;
    const char* refusal_ = nullptr;  ///< why the last handshake failed; applies to the next `closed` event
    const char* hint_ = nullptr;     ///< the same for a failure that may be harmless, and is therefore not counted
    int watched_ = -1;
    std::function<void()> watched_ended_;
    bool has_events_ = false;
};

}  // namespace anel
