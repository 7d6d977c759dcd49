// Wakes a reader when its folder may have more rounds for it (docs/decisions/0055).
//
// A node reads one byte of `.anel/ledger` after each sync, and inotify reports that. Nothing is written, and the node
// knows of no reader. A node may die between the two steps, so every wait needs a timeout.
#pragma once

#include "common/file_watch.hpp"

namespace anel {

class RoundWatch {
public:
    /// A reader refreshes at most this often. So a busy ring wakes it for many rounds at once, and loses little time.
    static constexpr std::chrono::milliseconds refreshes_apart{1};
    /// The time between two refreshes of a reader that cannot be woken, because the user's inotify limits are reached.
    static constexpr std::chrono::milliseconds poll_interval{10};

    explicit RoundWatch(const std::filesystem::path& folder);

    /// Forgets the wake-ups so far. Call it before each refresh, or a round may be missed.
    void rearm();
    /// For poll(): readable after a wake-up. -1: none will come, so the caller has to poll.
    [[nodiscard]] int descriptor() const { return is_armed_ ? watch_.descriptor() : -1; }
    /// Waits until a refresh is due, `most` has passed, or a signal arrives.
    void wait(std::chrono::milliseconds most) const;

private:
    std::filesystem::path file_;
    FileWatch watch_;
    bool is_armed_ = false;
    std::chrono::steady_clock::time_point armed_at_;
};

}  // namespace anel
