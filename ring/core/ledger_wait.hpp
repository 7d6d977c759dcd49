// How long this node has waited for its ledger, and how slow that ledger has been lately.
#pragma once

#include <algorithm>
#include <array>
#include <functional>
#include <optional>

#include "ring/core/io.hpp"

namespace anel {

/// A ledger makes progress in steps: it finishes a sync, or it answers. Limits apply to one step, not to a whole call.
class LedgerWait {
public:
    void asked(const Actions& actions, Instant now) {
        if (open_ == 0) since_ = now;
        open_ += std::ranges::count_if(actions, asks_ledger);
    }
    void answered(const Input& input, Instant now) {
        if (!is_ledger_answer(input) || open_ == 0) return;
        --open_;
        progressed(now - since_, now);
    }
    /// The current step has ended after this time.
    void progressed(Duration took, Instant now) {
        step_took(took, now);
        since_ = now;
    }
    /// Records the time of a step, which may have been another node's.
    void step_took(Duration time, Instant now) {
        if (time < slow_from || now - time / 2 < slow_at_) return;  // one stall may hit the syncs of several threads
        if (now - time > slow_at_ + remembered_for) slow_steps_ = {};
        std::shift_right(slow_steps_.begin(), slow_steps_.end(), 1);
        slow_steps_.front() = time;
        slow_at_ = now;
    }

    /// Whether an answer is outstanding.
    [[nodiscard]] bool is_waiting() const { return open_ > 0; }
    /// `time`, or three recent steps if they take longer. The slowest one is ignored, because it may have been an outage.
    [[nodiscard]] Duration scaled(Duration time) const {
        if (since_ > slow_at_ + remembered_for) return time;
        auto steps = slow_steps_;
        std::ranges::sort(steps, std::greater{});
        return std::max(time, 3 * steps[1]);
    }
    /// When the current step exceeds scaled(timeout); none: no answer is outstanding.
    [[nodiscard]] std::optional<Instant> deadline(Duration timeout) const {
        return is_waiting() ? std::optional{since_ + scaled(timeout)} : std::nullopt;
    }

private:
    static constexpr std::chrono::milliseconds slow_from{100};
    static constexpr std::chrono::seconds remembered_for{30};

    std::ptrdiff_t open_ = 0;
    Instant since_;                         ///< when the current step began
    std::array<Duration, 4> slow_steps_{};  ///< the newest first
    Instant slow_at_;                       ///< when that one ended
};

}  // namespace anel
