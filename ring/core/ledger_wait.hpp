// Tracks outstanding ledger calls and the ledger's recent latency.
#pragma once

#include <algorithm>
#include <array>
#include <functional>
#include <optional>

#include "common/base/slow_sync.hpp"
#include "ring/core/io.hpp"

namespace anel {

/// Timeouts apply to each step of a ledger call rather than to the whole call. A step ends when the ledger completes a
/// sync or returns a result.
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
    /// Records that the current step has finished, and starts the next one.
    void progressed(Duration took, Instant now) {
        step_took(took, now);
        since_ = now;
    }
    /// Records the duration of a step, which may have run on another node.
    void step_took(Duration time, Instant now) {
        if (time < slow_sync_threshold || now - time / 2 < slow_at_)
            return;  // count a stall once, even if it hit several threads
        if (now - time > slow_at_ + remembered_for) slow_steps_ = {};
        std::shift_right(slow_steps_.begin(), slow_steps_.end(), 1);
        slow_steps_.front() = time;
        slow_at_ = now;
    }

    /// Returns true if a ledger call is in progress.
    [[nodiscard]] bool is_waiting() const { return open_ > 0; }
    /// Extends the timeout `time` to at least three times the ledger's recent latency. We use the second slowest recent
    /// step as the latency, because the slowest may have been caused by an outage.
    [[nodiscard]] Duration scaled(Duration time) const {
        if (since_ > slow_at_ + remembered_for) return time;
        auto steps = slow_steps_;
        std::ranges::sort(steps, std::greater{});
        return std::max(time, 3 * steps[1]);
    }
    /// Returns when the current step will exceed scaled(timeout), or nullopt if no call is outstanding.
    [[nodiscard]] std::optional<Instant> deadline(Duration timeout) const {
        return is_waiting() ? std::optional{since_ + scaled(timeout)} : std::nullopt;
    }

private:
    static constexpr std::chrono::seconds remembered_for{30};

    std::ptrdiff_t open_ = 0;
    Instant since_;                         ///< when the current step began
    std::array<Duration, 4> slow_steps_{};  ///< most recent first
    Instant slow_at_;                       ///< when the most recent slow step ended
};

}  // namespace anel
