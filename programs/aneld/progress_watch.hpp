// Warns when a node works, but too slowly or close to a limit. The warnings never affect its readiness.
#pragma once

#include <array>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "anel/ids.hpp"
#include "common/base/instant.hpp"
#include "programs/aneld/monitoring/report.hpp"
#include "ring/core/node.hpp"

namespace anel {

// Detects acks that stay slow, and finds out what the node spends that time on. This class performs no I/O.
//
// It measures how long work waits for the next durable round. Unlike the latency of a message, that time does not grow
// with a client's own backlog, and it is also known if no ack ever comes.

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

class ProgressWatch {
public:
    /// @param slow_servers  explains why appends are slow; empty unless the ledger is replicated
    ProgressWatch(const Node& node, const NodeConfig& config, Duration hop_delay,
                  std::function<std::string()> slow_servers)
        : node_{node},
          self_{config.self},
          sessions_max_{config.sessions},
          keys_{config.idempotency},
          hop_delay_{hop_delay},
          slow_servers_{std::move(slow_servers)} {}

    /// Call this after each step of the node, and in each cycle of the main loop.
    void update(Instant now);
    /// Refreshes the warnings, and logs the changes. Call this once a second.
    void poll(const std::optional<ReplicaProgress>& replica);

    [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }
    [[nodiscard]] bool are_acks_slow() const { return acks_.cause().has_value(); }

private:
    void check_lag(const ReplicaProgress& replica);
    [[nodiscard]] std::string explain(SlowAcks::Cause cause) const;

    const Node& node_;
    NodeId self_;
    std::size_t sessions_max_;
    IdempotencyLimits keys_;
    Duration hop_delay_;
    SlowAcks acks_;
    std::function<std::string()> slow_servers_;
    std::deque<Round> known_rounds_;  ///< the end of the log at each recent poll, oldest first
    Round received_;                  ///< as of the last poll
    bool disk_lags_ = false;
    std::size_t lag_polls_left_ = 0;
    std::vector<std::string> warnings_;
};

}  // namespace anel
