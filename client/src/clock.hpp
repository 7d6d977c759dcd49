// The client library's clock. Only the I/O layer reads it; the session logic takes the time as an argument.
#pragma once

#include <algorithm>
#include <chrono>

#include "common/base/instant.hpp"

namespace anel::client {

[[nodiscard]] inline Instant now() {
    return Instant{std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch())};
}

/// Clamps the timeout, because callers pass `milliseconds::max()` to wait forever, which would overflow the clock.
[[nodiscard]] inline std::chrono::steady_clock::time_point deadline_after(std::chrono::milliseconds time) {
    return std::chrono::steady_clock::now() + std::clamp<std::chrono::milliseconds>(time, {}, std::chrono::years{100});
}

/// Returns 0 once the deadline has passed.
[[nodiscard]] inline std::chrono::milliseconds time_until(std::chrono::steady_clock::time_point deadline) {
    return std::max(std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now()), {});
}

}  // namespace anel::client
