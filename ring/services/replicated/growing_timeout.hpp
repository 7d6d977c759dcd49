// A timeout for the servers of a replicated ledger. It is short, because what is asked during an election is never
// answered and has to be asked again. But servers that are far away or overloaded need longer. So the timeout grows
// while it keeps expiring, slowly enough that an election hardly changes it.
//
// For example, it is usually 0.5 s, and answers take 1 s. Eight requests expire after 0.5 s each. From then on each
// gets an eighth of all the time that was spent waiting, until one is answered, some 9 s after the first. The next one
// gets 2 s.
#pragma once

#include <algorithm>
#include <chrono>
#include <mutex>

namespace anel {

/// Any thread may call.
class GrowingTimeout {
public:
    using Time = std::chrono::steady_clock::duration;

    /// @param usual_tries  how often it expires before it grows
    explicit GrowingTimeout(std::chrono::milliseconds usual, int usual_tries = 8)
        : usual_{usual}, usual_tries_{usual_tries} {}

    [[nodiscard]] std::chrono::milliseconds get() const {
        const std::lock_guard lock{mutex_};
        const auto grown = std::min(std::max(2 * slowest_, waited_ / usual_tries_), longest);
        return std::max(usual_, std::chrono::ceil<std::chrono::milliseconds>(grown));
    }

    void answered(Time took) {
        const std::lock_guard lock{mutex_};
        slowest_ = std::max(std::min(took, longest), slowest_ * 3 / 4);
        waited_ = {};
    }
    /// A request that failed before its time was up, for example because it was refused, changes nothing.
    void unanswered(Time took) {
        const std::lock_guard lock{mutex_};
        if (took >= usual_ * 9 / 10) waited_ += std::min(took, longest);
    }

private:
    static constexpr Time longest = std::chrono::seconds{10};

    const std::chrono::milliseconds usual_;
    const int usual_tries_;
    mutable std::mutex mutex_;  ///< guards the next two
    Time slowest_{};            ///< of the recent answers
    Time waited_{};             ///< in vain, since the last answer
};

}  // namespace anel
