// How much longer than usual a client waits, because the ring or the link is slow. The rule is that of TCP's
// retransmission timer (RFC 6298).
//
// For example, acks take 300 ms for a while. Then an answer is overdue after about 300 ms instead of 125, and all other
// times grow alike. Or 900 kB need 3.6 s at 2 Mbit/s: the links get 0.4 s, 0.8 s, 1.5 s and 3 s in vain, and then 6 s.
#pragma once

#include <algorithm>

#include "anel/timing.hpp"
#include "common/instant.hpp"

namespace anel::client {

class AckTimes {
public:
    explicit AckTimes(Timing usual) : usual_{usual} {}

    /// An ack has taken this long.
    void add(Duration took) {
        took = std::min<Duration>(took, timing().answer_timeout);  // if it was more, this process was paused
        deviation_ += (std::chrono::abs(took - mean_) - deviation_) / 4;
        mean_ += (took - mean_) / 8;
    }
    /// A connection has taken this long. That is a few round trips, so answers will be slow if this was.
    void connected(Duration took) { mean_ = std::max(mean_, took / 2); }
    /// A node was silent for too long. The times double, until one answers.
    void timed_out() { doublings_ = std::min(doublings_ + 1, doublings_max); }
    void answered() { doublings_ = 0; }

    [[nodiscard]] Timing timing() const {
        const auto by_acks = (mean_ + 4 * deviation_) * Timing::probes_per_answer_timeout;
        return {std::max<Duration>(usual_.answer_timeout, by_acks) * (1 << doublings_)};
    }

private:
    static constexpr int doublings_max = 7;

    Timing usual_;
    Duration mean_{};
    Duration deviation_{};
    int doublings_ = 0;
};

}  // namespace anel::client
