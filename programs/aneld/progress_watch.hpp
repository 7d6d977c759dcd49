// Warns when a node works, but too slowly or close to a limit. The warnings never affect its readiness.
#pragma once

#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "programs/aneld/monitoring/report.hpp"
#include "programs/aneld/slow_acks.hpp"
#include "ring/core/node.hpp"

namespace anel {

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
