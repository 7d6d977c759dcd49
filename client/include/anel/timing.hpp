// How long a client waits, and for what.
#pragma once

#include <chrono>

namespace anel::client {

/// All times are derived from `answer_timeout`: how long a node may leave a request without its answer. While acks are
/// slow, or after a timeout, the client waits longer than this says.
struct Timing {
    static constexpr int probes_per_answer_timeout = 16;
    std::chrono::microseconds answer_timeout = std::chrono::seconds{2};

    /// A connection that is not made within this time has failed. After each lap of such failures the client waits longer.
    [[nodiscard]] std::chrono::microseconds connect_timeout() const { return answer_timeout / 4; }
    /// The pause before each attempt, once every node has failed. It grows to four times this.
    [[nodiscard]] std::chrono::microseconds retry_pause() const { return answer_timeout / 20; }
    /// The client leaves a node that answers, with `busy` for example, but acks nothing for this long.
    [[nodiscard]] std::chrono::microseconds progress_timeout() const { return answer_timeout * 4; }
    /// One node lacks messages that were acked, and a named one is silent. The client waits this long for it before it
    /// reports a loss. That is longer than a restart with an election.
    [[nodiscard]] std::chrono::microseconds loss_timeout() const { return answer_timeout * 5; }
    /// If a node owes an answer and is silent for this long, the client sends a probe, which a node answers at once. That
    /// detects a frozen node whose kernel still keeps the connection open. A client that waits for nothing is silent.
    [[nodiscard]] std::chrono::microseconds probe_after() const { return answer_timeout / probes_per_answer_timeout; }
    /// The client leaves a node that does not answer a probe within this time. Together with probe_after() that is about
    /// the time after which the ring itself continues without a frozen node.
    [[nodiscard]] std::chrono::microseconds probe_timeout() const { return 2 * probe_after(); }
};

}  // namespace anel::client
