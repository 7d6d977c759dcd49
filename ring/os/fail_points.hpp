// Named points where a test may stop, end or fail this process. They do nothing in the shipped programs.
// tests/support/fail_points lists the points and has the code that triggers them.
#pragma once

#include <atomic>
#include <string_view>

namespace anel::fail_points {

struct Effect {
    int error = 0;         ///< the errno to fail with; 0: none
    bool shorten = false;  ///< make the write a short one
};

/// What a test does at each point; null: there is no test.
inline std::atomic<Effect (*)(std::string_view name)> hook{nullptr};

/// Passes the point `name`.
inline Effect pass(std::string_view name) {
    const auto reach = hook.load(std::memory_order_relaxed);
    return reach == nullptr ? Effect{} : reach(name);
}

}  // namespace anel::fail_points
