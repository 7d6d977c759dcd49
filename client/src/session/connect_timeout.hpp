// How long a client waits for a connection. A handshake with a key takes almost five round trips, and only waiting
// tells a slow link from a dead node. So the first lap over the nodes is quick, and the timeout grows from lap to lap.
//
// For example, the round trip takes 1 s. Each node gets 0.5 s in vain, then 2 s, and then 8 s, which is enough. That
// connection has taken 4.5 s, so the next one gets 9 s from the start.
#pragma once

#include <algorithm>
#include <cstddef>

#include "common/instant.hpp"

namespace anel::client {

class ConnectTimeout {
public:
    explicit ConnectTimeout(Duration usual) : usual_{usual} {}

    void failed() { ++failures_in_row_; }
    void connected(Duration took) {
        took_ = took;
        failures_in_row_ = 0;
    }

    /// @param laps_without_ack  also counts the laps in which a node was reached, but refused the client
    [[nodiscard]] Duration get(std::size_t nodes, std::size_t laps_without_ack) const {
        const auto steps = std::max(failures_in_row_ / nodes, laps_without_ack / refused_laps_per_step);
        const auto longest = usual_ * (1 << 2 * steps_max);
        return std::clamp(2 * took_, usual_ * (1 << 2 * std::min(steps, steps_max)), longest);
    }

private:
    static constexpr std::size_t steps_max = 3;  ///< each one quadruples the timeout
    /// While some node can be reached, a silent one is more likely dead than far away. Waiting for it would prolong a
    /// failover, so the timeout grows only if the refusals last longer than an election does.
    static constexpr std::size_t refused_laps_per_step = 8;

    Duration usual_;
    Duration took_{};  ///< by the last connection that was made
    std::size_t failures_in_row_ = 0;
};

}  // namespace anel::client
