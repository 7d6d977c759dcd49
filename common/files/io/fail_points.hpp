// Named points where a test may pause the process, kill it, or inject an error. They do nothing in the shipped
// programs. tests/support/fail_points lists the points and has the code that triggers them.
#pragma once

#include <atomic>
#include <string_view>

namespace anel::fail_points {

struct Effect {
    int error = 0;             ///< the errno to inject, or 0 for no error
    bool short_write = false;  ///< simulate a short write
};

/// The test's callback for each fail point. Null outside of tests.
inline std::atomic<Effect (*)(std::string_view name)> hook{nullptr};

/// Triggers the fail point `name` if a test has enabled it.
inline Effect pass(std::string_view name) {
    const auto reach = hook.load(std::memory_order_relaxed);
    return reach == nullptr ? Effect{} : reach(name);
}

}  // namespace anel::fail_points
