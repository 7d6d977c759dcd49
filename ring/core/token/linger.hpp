// The `linger` setting: an idle ring waits a while after the first message, so that one round collects many.
//
// Opening or closing a session must neither wait that long nor end the wait for other clients' messages. The holder
// therefore sends the token on a *session lap*, whose round is marked as full and takes only hellos and byes. A second
// session lap delivers the result, so that no other member opens a round in between.
#pragma once

#include <optional>

#include "ring/core/context.hpp"

namespace anel {

class Linger {
public:
    explicit Linger(const Context& context) : context_{context} {}

    [[nodiscard]] bool is_set() const { return context_.config.linger > Duration::zero(); }
    /// Starts the wait, unless it is already running.
    void start() { until_ = until_.value_or(context_.now.steady + context_.config.linger); }
    [[nodiscard]] std::optional<Instant> until() const { return until_; }
    [[nodiscard]] bool is_over() const { return until_ && context_.now.steady >= *until_; }
    /// Call this when an ordinary round begins, or the epoch ends.
    void reset() {
        until_.reset();
        is_hurried_ = is_in_session_lap_ = false;
    }

    /// Records that a member has asked for a session lap.
    void hurry() { is_hurried_ = true; }
    [[nodiscard]] bool is_hurried() const { return is_hurried_; }
    [[nodiscard]] OpenRound begin_session_lap(Hop hop) {
        is_hurried_ = false;
        is_in_session_lap_ = true;
        return {.opened = hop, .opener = context_.config.self, .full = true, .bids = {}};
    }
    /// Returns true if the last round that this node opened was a session lap.
    [[nodiscard]] bool is_in_session_lap() const { return is_in_session_lap_; }
    [[nodiscard]] bool bars_messages(const OpenRound& round) const { return is_set() && round.full; }

private:
    const Context& context_;
    std::optional<Instant> until_;
    bool is_hurried_ = false;
    bool is_in_session_lap_ = false;
};

}  // namespace anel
