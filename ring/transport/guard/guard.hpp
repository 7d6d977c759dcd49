// Limits what peers can make libzmq keep in memory. One thread watches all ports of a node (guarded_port.hpp).
//
// libzmq limits the number of whole messages that wait for one connection. It limits neither their bytes nor the
// connections, and it does not count a message whose frames never end. So the thread checks the memory of this process.
// When that is above its limit, it cuts the connections with the most data waiting, at whichever port. A client that is
// cut connects and sends again, as after any lost connection.
//
// For example, with a limit of 1 GiB a client sends 100 MB a second while the node is busy. At each check, the guard
// compares what the kernel has received on each connection with what the node has read from the socket. When the
// process has 1 GiB, this client has the most waiting, and is cut.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string_view>
#include <thread>
#include <variant>
#include <vector>

#include "ring/transport/guard/refusal_log.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

struct ClientBounds {
    std::size_t connections = 16'384;                      ///< of one port for clients, at one time
    std::uint64_t memory_bytes = std::uint64_t{1} << 30U;  ///< limit for this whole process
};

class GuardedPort;

/// It must outlive its ports. Its public functions may be called on any thread.
class Guard {
public:
    explicit Guard(ClientBounds bounds);
    ~Guard();

    /// The node has read this many bytes of a connection.
    /// @param key  of their sender; empty: none
    void count_read(int descriptor, std::uint64_t bytes, std::string_view key = {});
    [[nodiscard]] GuardCounters counters() const { return {.refused = refused_, .cut = cut_}; }
    /// One for the whole node, so that an address is logged only once however many ports it tries.
    [[nodiscard]] RefusalLog& refusals() { return refusals_; }

private:
    friend class GuardedPort;
    struct Read {
        std::atomic<std::uint64_t> bytes;  ///< since the start, of all connections that had this descriptor
        std::atomic<std::size_t> key;      ///< a hash of the last sender's key; 0: none
    };
    [[nodiscard]] Read& read_of(int descriptor);
    /// The thread does nothing while the caller holds this lock.
    [[nodiscard]] std::unique_lock<std::mutex> pause();
    void run();
    /// @return the time until the next check
    [[nodiscard]] std::chrono::milliseconds check_memory();
    bool cut_down(std::uint64_t bytes);

    ClientBounds bounds_;
    std::vector<Read> read_;  ///< by descriptor
    std::atomic<std::uint64_t> refused_{0};
    std::atomic<std::uint64_t> cut_{0};
    RefusalLog refusals_;

    std::mutex gate_;   ///< keeps the thread from taking `mutex_` again while pause() waits for it
    std::mutex mutex_;  ///< guards what follows. The thread holds it even while it sleeps
    Mailbox<std::monostate> wake_;
    std::vector<GuardedPort*> ports_;
    std::optional<std::uint64_t> spared_below_;  ///< see cut_down(); none: the last check found memory within its limit
    bool stop_ = false;
    std::thread thread_;  ///< last, because it uses all the others
};

/// The memory of this process, in bytes (resident).
[[nodiscard]] std::uint64_t resident_bytes();

}  // namespace anel
