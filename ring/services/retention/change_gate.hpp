// Lets the retention thread skip a scan of all files if nothing that it depends on has changed.
#pragma once

#include <chrono>
#include <optional>

namespace anel {

/// @tparam State  all that a scan depends on, as far as that is cheap to find out
template <class State>
class ChangeGate {
public:
    /// Whether a scan is needed. If so, it counts as done from now on.
    [[nodiscard]] bool opens(const State& state, std::chrono::steady_clock::time_point now) {
        const bool has_changed = state != state_;
        if (!has_changed && now < open_at_) return false;
        state_ = state;
        open_at_ = now + (has_changed ? confirm_after : rescan_after);
        return true;
    }
    /// The scan has failed or left work, so the next call opens the gate.
    void reopen() { state_.reset(); }

private:
    /// The times of files are coarse: a second change in the same tick leaves them as they are.
    static constexpr std::chrono::seconds confirm_after{1};
    /// For what no state shows, such as a rotated file that grows while it is copied back.
    static constexpr std::chrono::minutes rescan_after{5};

    std::optional<State> state_;
    std::chrono::steady_clock::time_point open_at_;
};

}  // namespace anel
