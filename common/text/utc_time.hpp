// Timestamp formatting.
#pragma once

#include <chrono>
#include <format>
#include <string>

#include "anel/ids.hpp"

namespace anel {

/// Formats a time as RFC 3339, such as "2026-12-26T14:00:03.000250Z". It always uses UTC and six decimal places, so
/// that the strings sort chronologically.
[[nodiscard]] inline std::string utc_text(WallTime wall_us) {
    const std::chrono::sys_time<std::chrono::microseconds> time{std::chrono::microseconds{wall_us}};
    const auto midnight = std::chrono::floor<std::chrono::days>(time);
    const std::chrono::year_month_day date{midnight};
    const std::chrono::hh_mm_ss clock{time - midnight};
    return std::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:06}Z", int{date.year()}, unsigned{date.month()},
                       unsigned{date.day()}, clock.hours().count(), clock.minutes().count(), clock.seconds().count(),
                       clock.subseconds().count());
}

}  // namespace anel
