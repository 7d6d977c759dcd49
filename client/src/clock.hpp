// The client library's clock. Only the I/O layer reads it; the session logic takes the time as an argument.
#pragma once

#include <algorithm>
#include <chrono>

#include "common/base/instant.hpp"
#include "common/base/random_number.hpp"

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

/// For a NamedReader. Of two that have seen the same generation, the later one gets the higher one, if their clocks agree.
[[nodiscard]] inline std::uint64_t generation_after(std::uint64_t seen) {
    const auto now = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now()).time_since_epoch();
    return std::max(seen, static_cast<std::uint64_t>(now.count())) + 1 + random_number() % 1000;
}

}  // namespace anel::client
