// Adapts failure detection timeouts to a slow machine.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/instant.hpp"

namespace anel {

/// A multiplier for the protocol's timeouts, normally 1. On an overloaded machine, live nodes can miss the token
/// timeout. We assume that this has happened when all members return after a timeout, when successive epochs time out
/// quickly, or when most answers to a call are late. Each time, the factor doubles, up to 32. It is halved after every
/// 64 token timeouts without a false suspicion. The factor also applies to view changes, and to retransmissions, which
/// would otherwise add to the load.
///
/// For example, with a 300 ms timeout, node 2 stalls for 400 ms, and nodes 0 and 1 end the epoch. Node 2 is back in the
/// next view, so the timeout becomes 600 ms. After 19 s it returns to 300 ms. A dead or frozen node is not in the next
/// view, so a real failure does not change the timeout.
///
/// Safety does not depend on this. It is a failure detector that learns from its mistakes (Chandra and Toueg,
/// Unreliable failure detectors for reliable distributed systems, JACM 43(2), 1996).
class TimeoutFactor {
public:
    static constexpr std::int64_t times_max = 32;
    static constexpr std::int64_t forgotten_after = 64;  ///< in token timeouts

    /// Doubles the factor after a timeout has turned out to be too short.
    void was_mistaken(Instant now, Duration token_timeout) {
        // The expired timeout started before the factor was last doubled.
        if (now < since_ + token_timeout * (times_ - 1) / 2) return;
        times_ = std::min(times(now, token_timeout) * 2, times_max);
        since_ = now;
    }
    /// Returns the current factor, from 1 to `times_max`.
    [[nodiscard]] std::int64_t times(Instant now, Duration token_timeout) const {
        const auto halvings = (now - since_) / (token_timeout * forgotten_after);
        return halvings < 63 ? std::max<std::int64_t>(times_ >> halvings, 1) : 1;
    }

private:
    std::int64_t times_ = 1;
    Instant since_{};
};

}  // namespace anel
