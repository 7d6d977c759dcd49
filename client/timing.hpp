// How long a client waits, and for what.
#pragma once

#include <chrono>

namespace anel::client {

/// All times follow from the first one: how long a node may be silent while it owes an answer. If a large frame gets
/// no answer on two connections in a row, the next ones wait longer for answers and heartbeats, as long as they last.
struct Timing {
    std::chrono::microseconds answer_timeout = std::chrono::seconds{2};

    /// A connection that is not made within this time has failed.
    [[nodiscard]] std::chrono::microseconds connect_timeout() const { return answer_timeout / 4; }
    /// The pause before a try, once all nodes were tried in vain. It grows to four times this.
    [[nodiscard]] std::chrono::microseconds retry_pause() const { return answer_timeout / 20; }
    /// A node that answers, with `busy` for example, but acks nothing for this long is left.
    [[nodiscard]] std::chrono::microseconds progress_timeout() const { return answer_timeout * 4; }
    /// The time between ZMTP heartbeats. They find a frozen node whose kernel still keeps the connection open.
    [[nodiscard]] std::chrono::microseconds heartbeat_interval() const { return answer_timeout / 16; }
    /// A heartbeat that is not answered within this time ends the connection. Together with the interval that is about
    /// the time after which the ring itself goes on without a frozen node.
    [[nodiscard]] std::chrono::microseconds heartbeat_timeout() const { return answer_timeout / 8; }
};

}  // namespace anel::client
