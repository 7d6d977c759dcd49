// Group commit (DeWitt et al., 1984). Clients that are acked together tend to push again together, so the holder
// briefly waits for all of them before closing a round.
//
// For example, five clients are acked after the same sync, and push again between 60 and 150 us later. The holder
// closes the round after the last push, so one sync serves all five. Without the wait, the first push would get its own
// sync, and the other four would have to wait for two syncs.
//
// It is safe because it only changes when a round is closed.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>

#include "ring/core/io.hpp"

namespace anel {

class Gathering {
public:
    /// The maximum wait after the first request. This is roughly the duration of a fast sync.
    static constexpr Duration wait_max = std::chrono::microseconds{200};
    /// With a replicated log, the maximum wait is the latency of one append, but no less than this value. See
    /// wait_limit() for when the wait is shortened or skipped.
    static constexpr Duration remote_wait_min = std::chrono::milliseconds{2};
    /// If no client pushes within this time after the acks, the holder no longer waits for that group of clients.
    static constexpr Duration expected_for = std::chrono::milliseconds{3};
    /// A round of this size is large enough to sync without waiting for more.
    static constexpr std::size_t enough_bytes = 64 * 1024;

    /// Records the latency of an append to the replicated log.
    void append_took(Duration took);
    /// Called after a sync. Counts the clients that receive an ack in `actions`. If there are several, we expect each
    /// of them to push again.
    void acks_sent(const Actions& actions, Instant now);
    /// Records the arrival of a client request or a wake.
    void request_came(Instant now);
    /// Returns true if the holder should delay closing the round. The timer starts the first time this returns true.
    /// @param bytes  the total size of the queued requests
    [[nodiscard]] bool waits(std::size_t bytes, Instant now);
    /// Returns the deadline of the current wait, if any.
    [[nodiscard]] std::optional<Instant> until() const { return until_; }
    /// Stops waiting, because the round was closed or the token was forwarded.
    void end() {
        expected_ = 0;
        until_.reset();
    }

private:
    /// Returns the maximum duration of the next wait, or 0 if there should be no wait.
    [[nodiscard]] Duration wait_limit() const;

    std::optional<Duration> append_;  ///< the approximate latency of the last append; unset for a local ledger
    bool is_log_near_ = false;        ///< at least one append was faster than `remote_wait_min`
    bool are_clients_near_ = false;   ///< all clients in the last acked group pushed again within `append_`
    std::size_t returning_ = 0;       ///< clients in the last acked group that have not pushed again yet
    std::size_t expected_ = 0;
    Instant acked_at_;
    std::optional<Instant> until_;
};

}  // namespace anel
