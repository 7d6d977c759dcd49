// Limits the number of connections to one port, and knows how much data waits on each.
//
// When one peer too many connects, a connection is cut:
// 1. If one key, or else one address, has more than half of all connections, it is one of those. So a program that
//    opens connections without end does not shut out others. libzmq reports a connection's key only with a message, so
//    one that has sent nothing counts for its address alone.
// 2. Otherwise, on an encrypted port, it is the oldest one that has sent nothing. So strangers cannot hold the port
//    with handshakes that they never finish, however many addresses they have.
// 3. Otherwise it is the new one.
#pragma once

#include <atomic>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "ring/transport/guard/guard.hpp"
#include "ring/transport/guard/heartbeat_bytes.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

class GuardedPort {
public:
    /// @param of  is bound to one TCP port, and must outlive this object
    /// @param open  counts the open connections; several ports may share it. Null: this is a port for other nodes,
    ///              which are trusted with memory
    GuardedPort(Guard& guard, zmq::context_t& context, zmq::socket_t& of, std::size_t connections_max,
                std::atomic<std::uint64_t>* open);
    GuardedPort(const GuardedPort&) = delete;
    GuardedPort& operator=(const GuardedPort&) = delete;
    ~GuardedPort();

    /// From now on, new connections may use only this part of the limit: 8 means an eighth. Called on any thread.
    void limit_connections(std::size_t part) { connections_max_ = whole_limit_ / part; }
    /// Calls `ended` on the guard's thread when the connection that has this descriptor now ends, or at once if it has
    /// ended. A port follows only one connection, and never cuts it to make room. Called on any thread.
    void follow(int descriptor, std::function<void()> ended);

private:
    friend class Guard;  // whose thread calls everything below
    struct Known {
        std::uint64_t serial = 0;       ///< higher for a newer connection
        std::uint64_t read_before = 0;  ///< read from earlier connections with the same descriptor
        std::string address;
        std::size_t host = 0;
        std::size_t key = 0;
        bool cut = false;
        HeartbeatBytes heartbeats{};
    };
    /// Counts the uncut connections of each address, or of each key. Both are identified by a hash; 0: nobody.
    struct Tally {
        std::size_t Known::*owner_of;
        std::map<std::size_t, std::size_t> counts{};
        std::size_t crowd = 0;  ///< the last one that had more than half of the limit
        void add(const Known& known, std::size_t limit);
        void remove(const Known& known);
    };
    /// What waits on one connection.
    struct Load {
        GuardedPort* port = nullptr;
        int descriptor = -1;
        std::uint64_t bytes = 0;
        std::uint64_t weight = 0;  ///< the same without what seem to be heartbeats
    };

    void watch(PollSet& set) { set.add(monitor_.socket(), has_events_); }
    [[nodiscard]] bool may_take_memory() const { return open_ != nullptr && !connections_.empty(); }
    void note_events();
    void note_keys();
    void note_heartbeats();
    void add_loads(std::vector<Load>& loads);
    void cut(int descriptor);

    void opened(int descriptor);
    void closed(int descriptor);
    [[nodiscard]] int choose_victim(int newcomer);
    void forget(const Known& known);
    [[nodiscard]] std::uint64_t bytes_read(int descriptor, const Known& known) const;
    [[nodiscard]] std::uint64_t waiting(int descriptor, const Known& known) const;

    Guard& guard_;
    std::size_t whole_limit_;
    std::atomic<std::size_t> connections_max_;
    std::atomic<std::uint64_t>* open_;
    std::uint16_t port_;
    bool encrypted_;
    std::map<int, Known> connections_;
    std::size_t uncut_ = 0;
    std::uint64_t last_serial_ = 0;
    std::map<std::uint64_t, int> silent_;  ///< uncut connections that may not have sent anything yet, by their serial
    Tally keys_{&Known::key};
    Tally hosts_{&Known::host};
    bool handshake_failed_ = false;  ///< of the connection that closes next
    int followed_ = -1;
    std::function<void()> followed_ended_;
    bool has_events_ = false;
    Monitor monitor_;
};

}  // namespace anel
