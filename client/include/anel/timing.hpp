// How long a client waits, and for what.
#pragma once

#include <chrono>

namespace anel::client {

/// All times are derived from `answer_timeout`. docs/reference/limits.md explains them in one table.
struct Timing {
    static constexpr int probes_per_answer_timeout = 16;
    /// The longest that a node may be silent while it owes an answer and other nodes respond. Large frames get more time.
    std::chrono::microseconds answer_timeout = std::chrono::seconds{2};

    /// If a new connection has brought no answer within this time, the client tries the next node as well.
    [[nodiscard]] std::chrono::microseconds connect_timeout() const { return answer_timeout / 4; }
    /// The pause before each attempt, once every node has failed. It grows to four times this.
    [[nodiscard]] std::chrono::microseconds retry_pause() const { return answer_timeout / 20; }
    /// The client leaves a node that answers probes, or says `busy`, but acks nothing for this long.
    [[nodiscard]] std::chrono::microseconds progress_timeout() const { return answer_timeout * 4; }
    /// One node lacks messages that were acked, and a named one is silent. The client waits this long for it before it
    /// reports a loss. That is longer than a restart with an election.
    [[nodiscard]] std::chrono::microseconds loss_timeout() const { return answer_timeout * 5; }
    /// If a node owes an answer and is silent for this long, the client sends a probe, which a node answers at once. That
    /// detects a frozen node whose kernel still keeps the connection open. A client that waits for nothing is silent.
    [[nodiscard]] std::chrono::microseconds probe_after() const { return answer_timeout / probes_per_answer_timeout; }
    /// If a probe is not answered within this time, the client tries the other nodes. Together with probe_after(), that is
    /// about the time after which the ring itself continues without a frozen node.
    [[nodiscard]] std::chrono::microseconds probe_timeout() const { return 2 * probe_after(); }
};

}  // namespace anel::client
