// Lets the retention thread skip a scan of all files if nothing that it depends on has changed.
#pragma once

#include <chrono>
#include <optional>

namespace anel {

/// @tparam State  those inputs of a scan that are cheap to obtain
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
    /// Forces another scan, after one that failed or left work undone.
    void reopen() { state_.reset(); }

private:
    /// File timestamps are coarse, so a second change within the same tick does not update them.
    static constexpr std::chrono::seconds confirm_after{1};
    /// Catches changes that State misses, such as a rotated file that grows while it is being restored.
    static constexpr std::chrono::minutes rescan_after{5};

    std::optional<State> state_;
    std::chrono::steady_clock::time_point open_at_;
};

}  // namespace anel
