// What a mode decides: what a member does with the token. See strict_ring.hpp and shortcuts/fast_ring.hpp.
#pragma once

#include "ring/core/token/rounds.hpp"

namespace anel {

class RingMode {
public:
    RingMode() = default;
    RingMode(const RingMode&) = delete;
    RingMode& operator=(const RingMode&) = delete;
    virtual ~RingMode() = default;

    /// Forgets the previous epoch.
    virtual void reset() = 0;
    /// Called when another member reports that it has work, wherever the token is.
    virtual void wake_arrived(NodeId from, const Wake& wake) = 0;
    /// Called when this node has synced up to `round`, wherever the token is.
    virtual void became_durable(Round round) = 0;

    // The remaining methods are called only while the token is here.
    virtual void open_round() = 0;
    virtual void token_arrived() = 0;
    virtual void round_finished(FinishedRound finished) = 0;
    /// Acts on any work or deadline that the token has been waiting for.
    virtual void advance() = 0;
    /// Returns when to call advance(), unless an input arrives first.
    [[nodiscard]] virtual std::optional<Instant> next_wakeup() const = 0;
};

}  // namespace anel
