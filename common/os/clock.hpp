// The only place where a node reads the clock.
#pragma once

#include <chrono>

#include "common/base/instant.hpp"

namespace anel {

[[nodiscard]] inline Instant steady_now() {
    return Instant{std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch())};
}
[[nodiscard]] inline Moment moment_now() {
    const auto wall = std::chrono::system_clock::now().time_since_epoch();
    return {steady_now(), std::chrono::duration_cast<Duration>(wall).count()};
}
[[nodiscard]] inline std::chrono::sys_seconds seconds_now() {
    return std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
}

}  // namespace anel
