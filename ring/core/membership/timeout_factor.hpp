// How long a silence may last before it ends an epoch.
#pragma once

#include <algorithm>
#include <cstdint>

#include "common/instant.hpp"

namespace anel {

/// Normally one token timeout. But a machine may be so busy that nodes are silent for longer although they are alive.
/// This shows when an epoch ended for a silence and all its members are there again in the next one, when one epoch after
/// the other ends for a silence at once, or when most answers to a call come late. Then a silence may last twice as long,
/// and 32 times at most. So do the waits of a view change, and the pauses between repeats, which would add to the load.
/// After each 64 timeouts without a new mistake the factor is halved.
///
/// For example, with a timeout of 300 ms: a compiler holds node 2 up for 400 ms, and nodes 0 and 1 end the epoch. Node
/// 2 is in the next view, so from now on a silence may last 600 ms. After 19 s (64 timeouts) it is 300 ms again. A
/// node that is dead or frozen is not in the next view, so its end changes nothing.
///
/// Safety does not depend on this. It is a failure detector that learns from its mistakes (Chandra and Toueg,
/// Unreliable failure detectors for reliable distributed systems, JACM 43(2), 1996).
class TimeoutFactor {
public:
    static constexpr std::int64_t times_max = 32;
    static constexpr std::int64_t forgotten_after = 64;  ///< token timeouts

    /// A wait has proved too short.
    void was_mistaken(Instant now, Duration token_timeout) {
        if (now < since_ + token_timeout * (times_ - 1) / 2) return;  // that wait began before the last doubling
        times_ = std::min(times(now, token_timeout) * 2, times_max);
        since_ = now;
    }
    /// How many token timeouts a silence may last, from 1 to `times_max`.
    [[nodiscard]] std::int64_t times(Instant now, Duration token_timeout) const {
        const auto halvings = (now - since_) / (token_timeout * forgotten_after);
        return halvings < 63 ? std::max<std::int64_t>(times_ >> halvings, 1) : 1;
    }

private:
    std::int64_t times_ = 1;
    Instant since_{};
};

}  // namespace anel
