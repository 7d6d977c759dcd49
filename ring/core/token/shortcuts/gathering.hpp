// Group commit (DeWitt et al., 1984). Clients that are acked together tend to push again together, so the holder
// briefly waits for all of them before closing a round.
//
// For example, five clients are acked after the same sync, and push again between 60 and 150 us later. The holder
// closes the round after the last push, so one sync serves all five. Without the wait, the first push would get its own
// sync, and the other four would have to wait for two syncs.
//
// If a commit (a sync, or an append to the replicated log) is slow, clients would still fall into two groups that take
// turns. So while they return promptly, no small round closes during a commit, and the wait may last almost as long as one.
//
// It is safe because it only changes when a round is closed.
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include "ring/core/io.hpp"

namespace anel {

class Gathering {
public:
    /// The maximum wait for clients that are not known to be prompt. This is roughly the duration of a fast sync.
    static constexpr Duration wait_max = std::chrono::microseconds{200};
    /// The same for a replicated log, if that has ever been this fast. Otherwise, such clients are not waited for.
    static constexpr Duration remote_wait_min = std::chrono::milliseconds{2};
    /// However slow the disk is, a client that takes longer than this is not prompt.
    static constexpr Duration local_window_max = std::chrono::milliseconds{50};
    /// If no client pushes within this time after the acks, the holder no longer waits for that group of clients.
    static constexpr Duration expected_for = std::chrono::milliseconds{3};
    /// A round of this size is large enough to sync without waiting for more.
    static constexpr std::size_t enough_bytes = 64 * 1024;

    /// Records the latency of an append to the replicated log.
    void append_took(Duration took);
    void sync_took(Duration took);
    /// Called after a sync. Counts the clients that receive an ack in `actions`. If there are several, we expect each
    /// of them to push again.
    void acks_sent(const Actions& actions, Instant now);
    /// Records the arrival of a client request or a wake.
    /// @param from  null for a wake
    void request_came(Instant now, const Connection* from = nullptr);
    /// Returns true if the holder should delay closing the round. The timer starts the first time this returns true.
    /// @param bytes  the total size of the queued requests
    [[nodiscard]] bool waits(std::size_t bytes, Instant now);
    /// Whether a round of this size should stay open until the commit in progress has ended.
    [[nodiscard]] bool joins_next_group(std::size_t bytes) const { return are_prompt() && bytes < enough_bytes; }
    /// Returns the deadline of the current wait, if any.
    [[nodiscard]] std::optional<Instant> until() const { return until_; }
    /// Stops waiting, because the round was closed or the token was forwarded.
    void end() {
        expected_ = 0;
        until_.reset();
    }

private:
    /// Clients that pause at random are often prompt by chance, so it takes a run of prompt groups.
    static constexpr int prompt_score = 12;
    [[nodiscard]] bool are_prompt() const { return score_ >= prompt_score; }
    void group_was_late() { score_ /= 2; }

    Duration window_ = wait_max;      ///< how soon a prompt client returns, and how long it is waited for
    Duration short_wait_ = wait_max;  ///< how long other clients are waited for
    std::vector<Connection> acked_;   ///< the last group, sorted
    std::vector<bool> has_returned_;  ///< for each of them
    int score_ = 0;  ///< rises whenever a group returns within `window_`, and falls faster when one does not
    std::size_t returning_ = 0;  ///< clients in the last acked group that have not pushed again yet
    std::size_t expected_ = 0;
    Instant acked_at_;
    std::optional<Instant> until_;
};

}  // namespace anel
