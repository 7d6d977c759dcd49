// Binds a socket to a port, and limits the number of connections there.
//
// When one peer too many connects, the oldest connection that has sent no message is cut. That is the new one if all
// others have sent one. So a client that is being served stays, and strangers cannot hold a port with connections that
// say nothing.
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
    /// Throws zmq::error_t if the address cannot be bound.
    /// @param of  must outlive this object
    /// @param open  counts the open connections. Null: this is a port for other nodes, which are trusted with memory
    GuardedPort(Guard& guard, zmq::context_t& context, Socket& of, const Endpoint& at, std::size_t connections_max,
                std::atomic<std::uint64_t>* open);
    GuardedPort(const GuardedPort&) = delete;
    GuardedPort& operator=(const GuardedPort&) = delete;
    ~GuardedPort();

    /// The bound port, which the system may have chosen.
    [[nodiscard]] std::uint16_t port() const { return port_; }
    /// Calls `ended` on the guard's thread when the connection that has this descriptor now ends, or at once if it has
    /// ended. A port does this for one connection only, and never cuts it to admit another. Called on any thread.
    void when_ended(int descriptor, std::function<void()> ended);

private:
    friend class Guard;  // whose thread calls everything below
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
    /// Also drops what these connections have sent and libzmq has not read yet. @return how many there were
    std::size_t cut_all();
    /// The same for the connections that have not authenticated.
    /// @param allowed  spares those that have sent no more bytes than this
    std::size_t cut_unauthenticated(std::optional<std::uint64_t> allowed);

    [[nodiscard]] const char* why_refused() const;
    void opened(int descriptor);
    void closed(int descriptor);
    /// The connection does not count against the limit any more.
    void give_up(int descriptor, Known& known);

    Guard& guard_;
    std::size_t connections_max_;
    std::atomic<std::uint64_t>* open_;
    bool encrypted_;
    Monitor monitor_;  ///< before the port is bound, so that it misses no connection
    std::uint16_t port_;
    std::map<int, Known> connections_;
    std::size_t uncut_ = 0;
    std::size_t ungreeted_ = 0;  ///< how many connections have not finished their handshake
    std::uint64_t last_serial_ = 0;
    /// Connections up to this one were still open after their address was read, for libzmq reports an end before it
    /// closes the descriptor. The address of a later one may be that of the next connection with its descriptor.
    std::uint64_t confirmed_serial_ = 0;
    std::map<std::uint64_t, int> silent_;  ///< uncut connections that may not have sent anything yet, by their serial
    std::set<int>
        unauthenticated_;  ///< uncut connections of an encrypted port, until their handshake is seen to be done
    const char* refusal_ = nullptr;  ///< why the connection that closes next failed its handshake
    int watched_ = -1;
    std::function<void()> watched_ended_;
    bool has_events_ = false;
};

}  // namespace anel
