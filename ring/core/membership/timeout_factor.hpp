// Adapts failure detection timeouts to a slow machine.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/base/instant.hpp"

namespace anel {

/// A multiplier for the protocol's timeouts, normally 1. On an overloaded machine, live nodes can miss the token
/// timeout. The factor doubles, up to 32, whenever a timeout appears to have been a false alarm. That is the case if
/// all members rejoin the ring afterwards, if a member that was left out is soon back, if several epochs in a row time
/// out quickly, or if most nodes answer a Call late. The factor is halved each time 64 timeout periods pass without a
/// false alarm or a hop that needed it. The factor also applies to view changes, and to retransmissions, which would otherwise add to the load.
///
/// For example, with a 300 ms timeout, node 2 stalls for 400 ms, and nodes 0 and 1 end the epoch. Node 2 is back in the
/// next view, so the timeout becomes 600 ms. After 19 s it returns to 300 ms. A dead or frozen node is not in the next
/// view, so a real failure does not change the timeout.
///
/// The factor does not affect safety. The design follows the idea of a failure detector that learns from its mistakes
/// (Chandra and Toueg, Unreliable failure detectors for reliable distributed systems, JACM 43(2), 1996).
class TimeoutFactor {
public:
    static constexpr std::int64_t times_max = 32;
    static constexpr std::int64_t forgotten_after = 64;  ///< the factor is halved after this many timeout periods

    /// Doubles the factor after a timeout has turned out to be too short.
    void was_mistaken(Instant now, Duration token_timeout) {
        // Ignore a timer that was started before the last doubling, because it still used the shorter timeout.
        if (now < raised_at_ + token_timeout * (times_ - 1) / 2) return;
        times_ = std::min(times(now, token_timeout) * 2, times_max);
        since_ = raised_at_ = now;
    }
    /// Keeps the factor at `needed` or more, because a hop has lasted too long for half of that.
    void keep(std::int64_t needed, Instant now, Duration token_timeout) {
        if (needed < times(now, token_timeout)) return;
        times_ = needed;
        since_ = now;
    }
    /// Returns the current factor, from 1 to `times_max`.
    [[nodiscard]] std::int64_t times(Instant now, Duration token_timeout) const {
        const auto halvings = (now - since_) / (token_timeout * forgotten_after);
        return halvings < 63 ? std::max<std::int64_t>(times_ >> halvings, 1) : 1;
    }

private:
    std::int64_t times_ = 1;
    Instant since_{};  ///< when `times_` was last needed
    Instant raised_at_{};
};

}  // namespace anel
