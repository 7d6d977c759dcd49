// Limits how much memory peers can consume in libzmq. One thread monitors all of a node's ports (guarded_port.hpp).
//
// libzmq limits the number of complete messages queued per connection. It does not limit their size or the number of
// connections, and it does not count unfinished multipart messages. The thread therefore monitors the process's memory,
// and disconnects all clients and readers if it exceeds the limit. They then reconnect and resend as usual.
//
// On an encrypted port, an unauthenticated connection may send only a few kilobytes. Such connections are also closed
// first at the memory limit, so that an attacker cannot get legitimate clients disconnected.
//
// If all clients reconnected at once, they could fill the memory again before completing any message. They are
// therefore admitted gradually. The connection limit starts at the number of clients whose in-flight data is sure to
// fit in memory, and doubles every second.
//
// For example, 1000 clients each send 8 MiB at the same time, but the node has enough memory for only 60 of them. It
// disconnects all 1000. It then serves 60 in the first second, 120 in the next, and all of them after five seconds.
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
    std::size_t connections = 16'384;        ///< the maximum number of concurrent client connections
    std::size_t connections_after_cut = 64;  ///< the per-port limit in the first second after a mass disconnect
    std::uint64_t memory_bytes = std::uint64_t{1} << 30U;  ///< the process-wide limit that triggers a mass disconnect
    std::uint64_t handshake_bytes = 16 * 1024;  ///< the most that a connection may send before it has authenticated
    /// After closing unauthenticated connections, wait this long for their memory to be freed before disconnecting
    /// clients too.
    std::chrono::milliseconds time_to_free{100};
};

class GuardedPort;

/// The guard must outlive its ports. Its public functions are thread-safe.
class Guard {
public:
    explicit Guard(ClientBounds bounds);
    ~Guard();

    /// Records that the node has read a message from this connection.
    void heard(int descriptor) { has_spoken(descriptor).store(true, std::memory_order_relaxed); }
    [[nodiscard]] GuardCounters counters() const { return {.refused = refused_, .cut = cut_}; }
    [[nodiscard]] std::uint64_t memory_bytes() const { return bounds_.memory_bytes; }
    /// Raises the memory limit to this size, if the process needs that much whatever its clients do.
    void allow_at_least(std::uint64_t bytes) { least_bytes_ = bytes; }
    /// Shared by all ports, so that each address is logged only once.
    [[nodiscard]] RefusalLog& refusals() { return refusals_; }

private:
    friend class GuardedPort;
    using Clock = std::chrono::steady_clock;

    [[nodiscard]] std::atomic<bool>& has_spoken(int descriptor);
    /// Pauses the guard's thread until the returned lock is released.
    [[nodiscard]] std::unique_lock<std::mutex> pause();
    void run();
    /// @return the time until the next check
    [[nodiscard]] std::chrono::milliseconds check_memory();
    /// @return the time until the next check
    [[nodiscard]] std::chrono::milliseconds check_handshakes();
    /// Returns the current connection limit for a client or feed port whose normal limit is `most`.
    [[nodiscard]] std::size_t connections_allowed(std::size_t most) const;

    ClientBounds bounds_;
    std::vector<std::atomic<bool>> spoken_;  ///< indexed by descriptor
    std::atomic<std::uint64_t> least_bytes_{0};
    std::atomic<std::uint64_t> refused_{0};
    std::atomic<std::uint64_t> cut_{0};
    RefusalLog refusals_;

    std::mutex gate_;   ///< keeps the thread from taking `mutex_` again while pause() waits for it
    std::mutex mutex_;  ///< guards the members below; the thread holds it even while sleeping
    Mailbox<std::monostate> wake_;
    std::vector<GuardedPort*> ports_;
    std::optional<Clock::time_point> cut_at_;  ///< the last time that memory was above its limit
    Clock::time_point stranger_cut_at_{};      ///< when an unauthenticated connection was last closed
    bool has_too_much_ = false;                ///< memory exceeded the limit at the last check
    bool stop_ = false;
    std::thread thread_;  ///< declared last because it uses the other members
};

/// Returns this process's resident memory in bytes.
[[nodiscard]] std::uint64_t resident_bytes();

}  // namespace anel
