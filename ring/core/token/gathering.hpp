// Gathering before a sync, as group commit does in databases (DeWitt and others, 1984). Clients that were acked together
// come back together, so the holder waits a moment for them all (docs/decisions/0042).
//
// For example, one sync has acked five clients. The first of them pushes again 60 us later, and the last one 150 us
// later. The holder closes the round then, and one sync serves all five. Without the wait the first push would get a
// sync of its own, and the other four would wait for two.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include "ring/core/io.hpp"

namespace anel {

class Gathering {
public:
    /// The longest wait, from the first request on. That is about the time of a quick sync.
    static constexpr Duration wait_max = std::chrono::microseconds{200};
    /// With a replicated log the wait may be as long as an append takes, and at least this long. A wait pays off only
    /// if the clients are back sooner than that, so it is used only if they were the last time (docs/decisions/0061).
    static constexpr Duration remote_wait_min = std::chrono::milliseconds{2};
    /// If none of the clients has come back this long after their acks, they are not expected any more.
    static constexpr Duration expected_for = std::chrono::milliseconds{3};
    /// A round with this many bytes is worth a sync already.
    static constexpr std::size_t enough_bytes = 64 * 1024;

    /// A replicated log has decided a round of this node in this time.
    void append_took(Duration took);
    /// A sync has returned, and these actions have its acks. If several clients get one, all are expected back.
    void acks_sent(const Actions& actions, Instant now);
    /// A request of a client has come, or a member's wake.
    void request_came(Instant now);
    /// Whether the holder, which could close a round now, should wait. The first call that says so begins the wait.
    /// @param bytes  of the requests that are here
    [[nodiscard]] bool waits(std::size_t bytes, Instant now);
    /// When the wait is over at the latest; none: there is no wait.
    [[nodiscard]] std::optional<Instant> until() const { return until_; }
    /// The round is closed, or the token has left. Nobody is expected until the next acks.
    void end() {
        expected_ = 0;
        until_.reset();
    }

private:
    /// How long the next wait may last; 0: there is none.
    [[nodiscard]] Duration wait_limit() const;

    std::optional<Duration> append_;  ///< about the time of the last one; none: the ledger is local
    bool is_log_near_ = false;       ///< some append was quicker than `remote_wait_min`, so that much is always allowed
    bool are_clients_near_ = false;  ///< the last clients that were acked together all came back within `append_`
    std::size_t returning_ = 0;      ///< how many of those are not back yet, whether we wait for them or not
    std::size_t expected_ = 0;
    Instant acked_at_;
    std::optional<Instant> until_;
};

}  // namespace anel
