// Lets a background task skip a full scan if the scan's inputs have not changed.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include "common/files/io/folder.hpp"

namespace anel {

/// Returns FileTimes::changed_ns of an entry, or of the folder itself. It is 0 for a missing entry.
[[nodiscard]] inline std::int64_t change_time(const Folder& folder, const char* name = "") {
    return folder.times_of(name).value_or(FileTimes{}).changed_ns;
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
