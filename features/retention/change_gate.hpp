// Lets a background task skip a full scan if the scan's inputs have not changed.
#pragma once

#include <fcntl.h>
#include <sys/stat.h>

#include <chrono>
#include <cstdint>
#include <optional>

namespace anel {

/// Returns the time of the last change to an entry of `folder`, or to `folder` itself if `name` is empty. The time is in
/// nanoseconds, and is 0 for a missing entry. A folder changes whenever a file in it is created, renamed or deleted.
[[nodiscard]] inline std::int64_t change_time(int folder, const char* name = "") {
    struct stat status{};
    ::fstatat(folder, name, &status, AT_EMPTY_PATH | AT_SYMLINK_NOFOLLOW);
    return std::int64_t{status.st_ctim.tv_sec} * 1'000'000'000 + status.st_ctim.tv_nsec;
}

/// @tparam State  the subset of the scan's inputs that is cheap to read
template <class State>
class ChangeGate {
public:
    /// Returns whether a scan is needed, and if so, records it as done.
    [[nodiscard]] bool opens(const State& state, std::chrono::steady_clock::time_point now) {
        const bool has_changed = state != state_;
        if (!has_changed && now < open_at_) return false;
        state_ = state;
        open_at_ = now + (has_changed ? confirm_after : rescan_after);
        return true;
    }
    /// Forces another scan. Call this if the last scan failed or was incomplete.
    void reopen() { state_.reset(); }

private:
    /// Scan again after this delay, because file timestamps are too coarse to reveal a second change within the same
    /// clock tick.
    static constexpr std::chrono::seconds confirm_after{1};
    /// Periodic rescans catch changes that State misses, such as a rotated file that grows while it is being restored.
    static constexpr std::chrono::minutes rescan_after{5};

    std::optional<State> state_;
    std::chrono::steady_clock::time_point open_at_;
};

}  // namespace anel
