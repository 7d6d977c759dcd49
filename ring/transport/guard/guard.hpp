// Limits what peers can make libzmq keep in memory. One thread watches all ports of a node (guarded_port.hpp).
//
// libzmq limits the number of whole messages that wait for one connection. It limits neither their bytes nor the
// connections, and it does not count a message whose frames never end. So the thread checks the memory of this process.
// When that is above its limit, it cuts the connections of all clients and readers. They connect and send again, as
// after any lost connection.
//
// On an encrypted port, a connection that has not authenticated yet may send only a few kilobytes. Such connections are
// also the first to be cut when memory is at its limit, so a stranger does not cost the clients their connections.
//
// If the clients all came back at once, they could fill the memory again before any of them had finished a message. So they
// are let in by degrees: at first as many as the memory allows with a full window each, and twice as many with every
// second.
//
// For example, 1000 clients send 8 MiB each at the same moment, and the node has memory for 60 such windows. It cuts
// all 1000. In the next second it serves 60 of them, then 120, and after five seconds all again.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <thread>
#include <variant>
#include <vector>

#include "ring/transport/guard/refusal_log.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

struct ClientBounds {
    std::size_t connections = 16'384;                      ///< of the port for clients, at one time
    std::size_t connections_after_cut = 64;                ///< of each port, in the first second after all were cut
    std::uint64_t memory_bytes = std::uint64_t{1} << 30U;  ///< all are cut when this whole process has more
    std::uint64_t handshake_bytes = 16 * 1024;  ///< the most that a connection may send before it has authenticated
    std::chrono::milliseconds time_to_free{
        100};  ///< for libzmq to free the memory of strangers, before clients are cut
};

class GuardedPort;

/// It must outlive its ports. Its public functions may be called on any thread.
class Guard {
public:
    explicit Guard(ClientBounds bounds);
    ~Guard();

    /// The node has read a message from this connection.
    void heard(int descriptor) { has_spoken(descriptor).store(true, std::memory_order_relaxed); }
    [[nodiscard]] GuardCounters counters() const { return {.refused = refused_, .cut = cut_}; }
    /// One for the whole node, so that an address is logged only once however many ports it tries.
    [[nodiscard]] RefusalLog& refusals() { return refusals_; }

private:
    friend class GuardedPort;
    using Clock = std::chrono::steady_clock;

    [[nodiscard]] std::atomic<bool>& has_spoken(int descriptor);
    /// The thread does nothing while the caller holds this lock.
    [[nodiscard]] std::unique_lock<std::mutex> pause();
    void run();
    /// @return the time until the next check
    [[nodiscard]] std::chrono::milliseconds check_memory();
    /// @return the time until the next check
    [[nodiscard]] std::chrono::milliseconds check_handshakes();
    /// How many connections a port for clients or readers may have now, if it usually may have `most`.
    [[nodiscard]] std::size_t connections_allowed(std::size_t most) const;

    ClientBounds bounds_;
    std::vector<std::atomic<bool>> spoken_;  ///< by descriptor
    std::atomic<std::uint64_t> refused_{0};
    std::atomic<std::uint64_t> cut_{0};
    RefusalLog refusals_;

    std::mutex gate_;   ///< keeps the thread from taking `mutex_` again while pause() waits for it
    std::mutex mutex_;  ///< guards what follows. The thread holds it even while it sleeps
    Mailbox<std::monostate> wake_;
    std::vector<GuardedPort*> ports_;
    std::optional<Clock::time_point> cut_at_;  ///< the last time that memory was above its limit
    Clock::time_point stranger_cut_at_{};      ///< the last time that an unauthenticated connection was cut
    bool has_too_much_ = false;                ///< at the last check
    bool stop_ = false;
    std::thread thread_;  ///< last, because it uses all the others
};

/// The memory of this process, in bytes (resident).
[[nodiscard]] std::uint64_t resident_bytes();

}  // namespace anel
