// The client's timeouts.
#pragma once

#include <chrono>

namespace anel::client {

/// All timeouts are derived from `answer_timeout`. See docs/reference/limits.md.
struct Timing {
    static constexpr int probes_per_answer_timeout = 16;
    /// The maximum time to wait for a node's reply before switching to another node, if one is available. It is
    /// extended for large frames.
    std::chrono::microseconds answer_timeout = std::chrono::seconds{2};

    /// If a new connection gets no reply within this time, the client also tries the next node.
    [[nodiscard]] std::chrono::microseconds connect_timeout() const { return answer_timeout / 4; }
    /// The initial delay between attempts once every node has failed. Backoff increases it by up to a factor of four.
    [[nodiscard]] std::chrono::microseconds retry_pause() const { return answer_timeout / 20; }
    /// The client fails over if a node acks nothing for this long, even if the node answers probes or replies `busy`.
    [[nodiscard]] std::chrono::microseconds progress_timeout() const { return answer_timeout * 4; }
    /// If one node is missing acked messages and another configured node is unreachable, the client waits this long
    /// before reporting data loss. That leaves enough time for a restart and a leader election.
    [[nodiscard]] std::chrono::microseconds loss_timeout() const { return answer_timeout * 5; }
    /// After waiting this long for a reply, the client sends a probe, which a healthy node answers immediately. This
    /// detects a frozen node whose kernel keeps the connection open. Idle clients do not send probes.
    [[nodiscard]] std::chrono::microseconds probe_after() const { return answer_timeout / probes_per_answer_timeout; }
    /// If a probe is not answered within this time, the client tries the other nodes. This timeout and probe_after()
    /// add up to roughly the time that the ring needs to exclude a frozen node.
    [[nodiscard]] std::chrono::microseconds probe_timeout() const { return 2 * probe_after(); }
};

}  // namespace anel::client
