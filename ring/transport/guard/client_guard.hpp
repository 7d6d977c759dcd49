// Limits what clients can make libzmq keep in memory: how many may be connected, and how much data may wait unread.
//
// When one client too many connects, it is cut. But if one key, or else one address, has more than half of all
// connections, that one loses a connection. So a program that opens connections without end does not shut out others.
// libzmq reports a connection's key only with a message, so one that has sent nothing counts for its address alone.
//
// libzmq limits the number of whole messages that wait for one connection. It limits neither their bytes nor the
// connections, and it does not count a message whose frames never end. So a thread checks the memory of this process.
// When that is above its limit, it cuts the connections with the most data waiting. A client that is cut connects and
// sends again, as after any lost connection.
//
// For example, with a limit of 1 GiB a client sends 100 MB a second while the node is busy. At each check, the guard
// compares what the kernel has received on each connection with what the node has read from the socket. When the
// process has 1 GiB, this client has the most waiting, and is cut.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "common/descriptor.hpp"
#include "ring/transport/counters.hpp"
#include "ring/transport/guard/heartbeat_bytes.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

struct ClientBounds {
    std::size_t connections = 16'384;                      ///< at one time
    std::uint64_t memory_bytes = std::uint64_t{1} << 30U;  ///< limit for this whole process
};

class ClientGuard {
public:
    /// @param of  the socket of the clients. It is bound to one TCP port and must outlive the guard.
    ClientGuard(zmq::context_t& context, zmq::socket_t& of, ClientBounds bounds);
    ClientGuard(const ClientGuard&) = delete;
    ClientGuard& operator=(const ClientGuard&) = delete;
    ~ClientGuard();

    /// The node has read this many bytes of a connection. Called on the thread that reads.
    /// @param key  of their sender; empty: none
    void count_read(int descriptor, std::uint64_t bytes, std::string_view key);
    /// From now on, new connections may use only this part of the limit: 8 means an eighth.
    void limit_connections(std::size_t part) { connections_max_ = bounds_.connections / part; }
    [[nodiscard]] GuardCounters counters() const;

private:
    struct Read {
        std::atomic<std::uint64_t> bytes;  ///< since the start
        std::atomic<std::size_t> key;      ///< a hash of the last sender's key; 0: none
    };
    struct Known {
        std::uint64_t read_before = 0;  ///< read from earlier connections with the same descriptor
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
    void serve();
    void note(const MonitorEvent& event);
    void cut_one(int newcomer);
    void forget(const Known& known);
    void note_keys();
    void check_memory();
    bool cut_down(std::uint64_t bytes);
    void cut(int descriptor, Known& known);
    [[nodiscard]] std::uint64_t bytes_read(int descriptor) const;
    [[nodiscard]] std::uint64_t waiting(int descriptor, const Known& known) const;

    ClientBounds bounds_;
    std::atomic<std::size_t> connections_max_;
    std::uint16_t port_;
    bool has_keys_;
    std::vector<Read> read_;  ///< by descriptor
    std::map<int, Known> connections_;
    Tally keys_{&Known::key};
    Tally hosts_{&Known::host};
    std::chrono::milliseconds until_check_;
    std::atomic<std::uint64_t> connected_{0};
    std::atomic<std::uint64_t> refused_{0};
    std::atomic<std::uint64_t> cut_{0};
    Monitor monitor_;
    Descriptor stopper_;
    std::thread thread_;  ///< last, because it uses all the others
};

/// The memory of this process, in bytes (resident).
[[nodiscard]] std::uint64_t resident_bytes();

}  // namespace anel
