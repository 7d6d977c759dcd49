// Limits what clients can make libzmq keep in memory: how many may be connected, and how much data may wait unread.
//
// When one client too many connects, it is cut. But if one address has more than half of all connections, that one loses
// a connection. So a program that opens connections without end does not shut out clients on other machines.
//
// libzmq limits the number of whole messages that wait for one connection. It limits neither their bytes nor the
// connections, and it does not count a message whose frames never end. So a thread looks at the memory of this process.
// When that is above its limit, it cuts the connections with the most data waiting. A client that is cut connects and
// sends again, as after any lost connection.
//
// For example, with a limit of 1 GiB a client sends 100 MB a second while the node is busy. At each look, the guard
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

#include "ring/transport/sockets.hpp"

namespace anel {

struct ClientBounds {
    std::size_t connections = 16'384;                      ///< at one time
    std::uint64_t memory_bytes = std::uint64_t{1} << 30U;  ///< limit for this whole process
};
struct GuardCounters {
    std::uint64_t connections = 0;  ///< now
    std::uint64_t refused = 0;      ///< cut because too many were connected
    std::uint64_t cut = 0;          ///< cut because too much of their data waited
};

class ClientGuard {
public:
    /// @param of  the socket of the clients. It is bound to one TCP port and must live longer than the guard.
    ClientGuard(zmq::context_t& context, zmq::socket_t& of, ClientBounds bounds);
    ClientGuard(const ClientGuard&) = delete;
    ClientGuard& operator=(const ClientGuard&) = delete;
    ~ClientGuard();

    /// The owner of the socket has read this many bytes of a connection. Called on the owner's thread.
    void count_read(int descriptor, std::uint64_t bytes) {
        if (descriptor < 0 || static_cast<std::size_t>(descriptor) >= bytes_read_.size()) return;
        bytes_read_[static_cast<std::size_t>(descriptor)].fetch_add(bytes, std::memory_order_relaxed);
    }
    /// From now on no new connection is taken beyond this part of the limit: 8 stands for an eighth.
    void limit_connections(std::size_t part) { connections_max_ = bounds_.connections / part; }
    [[nodiscard]] GuardCounters counters() const;

private:
    struct Known {
        std::uint64_t read_before = 0;  ///< read from earlier connections with the same descriptor
        std::string host{};
        bool cut = false;
    };
    void serve();
    void note(const MonitorEvent& event);
    void cut_one(int newcomer);
    void forget_host(const std::string& host);
    void look();
    bool cut_down(std::uint64_t bytes);
    void cut(int descriptor, Known& known);
    [[nodiscard]] std::uint64_t bytes_read(int descriptor) const;
    [[nodiscard]] std::uint64_t waiting(int descriptor, const Known& known) const;

    ClientBounds bounds_;
    std::atomic<std::size_t> connections_max_;
    std::uint16_t port_;
    std::vector<std::atomic<std::uint64_t>> bytes_read_;  ///< since the start, by descriptor
    std::map<int, Known> connections_;
    std::map<std::string, std::size_t> hosts_;  ///< how many connections each has that were not cut
    std::string crowd_;                         ///< the last one that had more than half of them
    std::chrono::milliseconds until_look_;
    std::atomic<std::uint64_t> connected_{0};
    std::atomic<std::uint64_t> refused_{0};
    std::atomic<std::uint64_t> cut_{0};
    Monitor monitor_;
    int stopper_;
    std::thread thread_;  ///< last, because it uses all the others
};

/// The memory of this process, in bytes (resident).
[[nodiscard]] std::uint64_t resident_bytes();

}  // namespace anel
