// Detects acks that stay slow, and finds out what the node spends that time on. This class performs no I/O.
//
// It measures how long work waits for the next durable round. Unlike the latency of a message, that time does not grow
// with a client's own backlog, and it is also known if no ack ever comes.
#pragma once

#include <array>
#include <optional>

#include "anel/ids.hpp"
#include "common/base/instant.hpp"

namespace anel {

class SlowAcks {
public:
    static constexpr std::chrono::milliseconds slow_from{500};
    /// This leaves a few seconds for the warning to be visible within half a minute.
    static constexpr std::chrono::seconds warn_after{25};

    enum class Cause {
        ring,     ///< this node is waiting for other nodes
        storage,  ///< this node is waiting for its own write or sync
        process,  ///< this node's main loop is not running
    };

    /// Sets a deliberate delay, which does not count.
    void allow(Duration delay) { limit_ = slow_from + delay; }

    /// Call this whenever an argument may have changed, and at least every 150 ms.
    /// @param waiting  what the node is waiting for from now on, or nullopt if it has no work
    void update(std::optional<Cause> waiting, Round durable, Instant now);
    /// Returns the main cause if acks have been slow for `warn_after`.
    [[nodiscard]] std::optional<Cause> cause() const;

private:
    /// A series of slow waits.
    struct Episode {
        Instant begin;
        Instant last_slow{};
        Instant expires{};
        std::array<Duration, 3> spent{};  ///< by cause
    };

    Duration limit_ = slow_from;
    Instant updated_{};
    Round durable_;
    std::optional<Cause> waiting_;
    Instant waiting_since_{};
    std::optional<Episode> episode_;
};

}  // namespace anel
