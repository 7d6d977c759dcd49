// Parses times given on the command line.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/reading/source.hpp"
#include "programs/shared/cli/command.hpp"

namespace anel::command {

inline constexpr std::string_view time_forms =
    R"("2026-12-26 14:00" (local time), 2026-12-26T14:00:05Z (RFC 3339), 14:00, now, today, yesterday, or 10m for ten minutes ago (s, m, h, d, w))";

inline constexpr std::string_view period_forms = R"(2026, 2026-12, 2026-12-26, "2026-12-26 14", today or yesterday)";

/// All that a typed time can mean, in microseconds since 1970: "14:00" is a whole minute, and a local time occurs twice
/// when summer time ends. A date or a relative time is an instant, so it is empty.
struct TypedTime {
    WallTime begin = 0;  ///< at least 1
    WallTime end = 0;    ///< exclusive
    friend bool operator==(const TypedTime&, const TypedTime&) = default;
};

/// Parses any of the formats in `time_forms`. The time of day, seconds and fractional seconds are optional.
[[nodiscard]] std::optional<TypedTime> parse_time(std::string_view text, WallTime now);
/// Parses any of the formats in `period_forms`. A period ends where the next one begins.
[[nodiscard]] std::optional<TypedTime> parse_period(std::string_view text, WallTime now);

struct PeriodFlags {
    std::optional<std::string> since{};
    std::optional<std::string> until{};
    std::optional<std::string> during{};

    [[nodiscard]] bool is_given() const { return since || until || during; }
};
Option& add_during_option(Command& command, PeriodFlags& flags);
/// Fails with `bad_configuration` if a value is invalid, or --until is not after --since.
Result<Search> choose_period(const PeriodFlags& flags);

/// Returns a value of TZ that selects the local zone.
[[nodiscard]] std::string local_zone_name();
/// For example, "2026-12-26 14:00:05".
[[nodiscard]] std::string local_time_text(WallTime time);

}  // namespace anel::command
