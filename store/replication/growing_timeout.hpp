// An adaptive timeout for the ledger's servers. It starts short, because requests sent during a leader election are
// never answered and must be retried. Distant or overloaded servers need more time, so the timeout grows when requests
// keep timing out. It grows slowly, so that a brief election has little effect on it.
//
// For example, suppose that the timeout is 0.5 s and responses take 1 s. Eight requests time out after 0.5 s each.
// After that, the timeout is one eighth of the total time waited so far, so a request succeeds after about 9 s. The
// timeout then becomes 2 s.
#pragma once

#include <algorithm>
#include <chrono>
#include <mutex>

namespace anel {

/// Thread-safe.
class GrowingTimeout {
public:
    using Time = std::chrono::steady_clock::duration;

    /// @param tries_before_growth  how many requests must time out before the timeout starts to grow
    explicit GrowingTimeout(std::chrono::milliseconds initial, int tries_before_growth = 8)
        : initial_{initial}, tries_before_growth_{tries_before_growth} {}

    [[nodiscard]] std::chrono::milliseconds get() const {
        const std::lock_guard lock{mutex_};
        const auto grown = std::min(std::max(2 * slowest_, waited_ / tries_before_growth_), longest);
        return std::max(initial_, std::chrono::ceil<std::chrono::milliseconds>(grown));
    }

    void answered(Time took) {
        const std::lock_guard lock{mutex_};
        slowest_ = std::max(std::min(took, longest), slowest_ * 3 / 4);
        waited_ = {};
    }
    /// Ignores requests that failed before the timeout, such as rejected ones.
    void unanswered(Time took) {
        const std::lock_guard lock{mutex_};
        if (took >= initial_ * 9 / 10) waited_ += std::min(took, longest);
    }

private:
    static constexpr Time longest = std::chrono::seconds{10};

    const std::chrono::milliseconds initial_;
    const int tries_before_growth_;
    mutable std::mutex mutex_;  ///< guards the next two members
    Time slowest_{};            ///< the slowest recent response time
    Time waited_{};             ///< the total time waited since the last response
};

}  // namespace anel
