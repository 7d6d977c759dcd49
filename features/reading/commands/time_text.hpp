// Parses times given on the command line.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "anel/ids.hpp"
#include "common/base/result.hpp"

namespace anel::command {

inline constexpr std::string_view time_forms =
    R"("2026-12-26 14:00" (local time), 2026-12-26T14:00:05Z (RFC 3339), 14:00, now, today, yesterday, or 10m for ten minutes ago (s, m, h, d, w))";

/// Parses any of the formats in `time_forms`. The time of day, seconds and fractional seconds are optional.
/// @return microseconds since 1970, at least 1, or nullopt if the text is invalid
[[nodiscard]] std::optional<WallTime> parse_time(std::string_view text, WallTime now);
/// Parses the value of --since or --until. Returns 0 if there is none, and fails with `bad_configuration` if invalid.
[[nodiscard]] Result<WallTime> choose_time(const char* option, const std::optional<std::string>& text);
/// For example, "2026-12-26 14:00:05".
[[nodiscard]] std::string local_time_text(WallTime time);

}  // namespace anel::command
