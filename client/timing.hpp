// How long a client waits, and for what.
#pragma once

#include <chrono>

namespace anel::client {

/// All times are derived from `answer_timeout`: how long a node may be silent while it owes an answer. If a large frame
/// gets no answer on two connections in a row, the next connections wait longer for answers and heartbeats.
struct Timing {
    std::chrono::microseconds answer_timeout = std::chrono::seconds{2};

    /// A connection that is not made within this time has failed.
    [[nodiscard]] std::chrono::microseconds connect_timeout() const { return answer_timeout / 4; }
    /// The pause before each attempt, once every node has failed. It grows to four times this.
    [[nodiscard]] std::chrono::microseconds retry_pause() const { return answer_timeout / 20; }
    /// The client leaves a node that answers, with `busy` for example, but acks nothing for this long.
    [[nodiscard]] std::chrono::microseconds progress_timeout() const { return answer_timeout * 4; }
    /// One node lacks messages that were acked, and a named one is silent. The client waits this long for it before it
    /// reports a loss. That is longer than a restart with an election.
    [[nodiscard]] std::chrono::microseconds loss_timeout() const { return answer_timeout * 5; }
    /// The time between ZMTP heartbeats. They detect a frozen node whose kernel still keeps the connection open.
    [[nodiscard]] std::chrono::microseconds heartbeat_interval() const { return answer_timeout / 16; }
    /// A heartbeat that is not answered within this time ends the connection. Together with the interval that is about
    /// the time after which the ring itself continues without a frozen node.
    [[nodiscard]] std::chrono::microseconds heartbeat_timeout() const { return answer_timeout / 8; }
};

}  // namespace anel::client
