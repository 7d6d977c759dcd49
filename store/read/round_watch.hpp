// Wakes a reader when new rounds may be available.
//
// After each sync, a node reads one byte of `.anel/ledger`, which triggers an inotify event. This needs no writes, and
// the node does not track its readers. A node may die between the sync and the read, so every wait needs a timeout.
#pragma once

#include "common/base/file_watch.hpp"

namespace anel {

class RoundWatch {
public:
    /// The minimum time between refreshes. On a busy ring, this short delay lets one refresh pick up many rounds.
    static constexpr std::chrono::milliseconds refresh_interval_min{1};
    /// The polling interval to use when the user's inotify limits are exhausted.
    static constexpr std::chrono::milliseconds poll_interval{10};

    explicit RoundWatch(const std::filesystem::path& folder);

    /// Clears pending notifications. Call this before each refresh, or a round may be missed.
    void rearm();
    /// Returns a descriptor that becomes readable on a notification, or -1 if the caller must poll instead.
    [[nodiscard]] int descriptor() const { return is_armed_ ? watch_.descriptor() : -1; }
    /// Waits until new rounds may be available, the timeout expires, or a signal arrives.
    void wait(std::chrono::milliseconds timeout) const;

private:
    std::filesystem::path file_;
    FileWatch watch_;
    bool is_armed_ = false;
    std::chrono::steady_clock::time_point armed_at_;
};

}  // namespace anel
