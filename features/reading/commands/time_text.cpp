#include "features/reading/commands/time_text.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>

#include "common/cli/arguments.hpp"
#include "common/cli/quantity.hpp"
#include "common/os/clock.hpp"
#include "common/text/lines.hpp"

namespace anel::command {
namespace {

constexpr WallTime second_us = 1'000'000;

/// Parses a relative time, such as "-10m", "10m", "10min" or "10 minutes ago".
std::optional<WallTime> parse_ago(std::string_view text, WallTime now) {
    if (text.starts_with('-')) text.remove_prefix(1);
    else if (text.ends_with(" ago")) text.remove_suffix(4);
    const auto seconds = parse_duration(text, std::chrono::seconds{1});
    if (!seconds || parse_number(text)) return std::nullopt;  // a unit is required
    return now - std::min(static_cast<WallTime>(*seconds), now / second_us) * second_us;
}

std::string local_date(WallTime time) { return local_time_text(time).substr(0, std::string_view{"2026-12-26"}.size()); }

/// Consumes and returns a prefix of `text` that matches one of the shapes, where 0 stands for any digit.
std::string_view take(std::string_view& text, std::initializer_list<std::string_view> shapes) {
    const auto fits = [](char wanted, char found) {
        return wanted == '0' ? found >= '0' && found <= '9' : found == wanted;
    };
    for (const auto shape : shapes) {
        const auto start = text.substr(0, shape.size());
        if (!std::ranges::equal(shape, start, fits)) continue;
        text.remove_prefix(start.size());
        return start;
    }
    return {};
}
/// Parses digits from `part`, or returns 0 if the part is missing.
int digits_at(std::string_view part, std::size_t at, std::size_t count = 2) {
    return at < part.size() ? parse_number<int>(part.substr(at, count)).value_or(0) : 0;
}

/// Parses an RFC 3339 timestamp. The seconds, time and zone are optional, and the default zone is local time.
std::optional<WallTime> parse_date(std::string_view text) {
    const auto date = take(text, {"0000-00-00"});
    const auto time = take(text, {"T00:00", "t00:00", " 00:00"});
    const auto second = time.empty() ? time : take(text, {":00"});
    std::string fraction{second.empty() ? second : take(text, {".0"})};
    while (!fraction.empty() && fraction.size() < 10 && text.find_first_of("0123456789") == 0)
        fraction += take(text, {"0"});
    take(text, {" "});
    const auto offset = take(text, {"+00:00", "-00:00", "+0000", "-0000"});
    const bool has_zone = !offset.empty() || !take(text, {"Z", "z", "UTC"}).empty();
    if (date.empty() || !text.empty()) return std::nullopt;

    std::tm fields{};
    fields.tm_year = digits_at(date, 0, 4) - 1900;
    fields.tm_mon = digits_at(date, 5) - 1;
    fields.tm_mday = digits_at(date, 8);
    fields.tm_hour = digits_at(time, 1);
    fields.tm_min = digits_at(time, 4);
    fields.tm_sec = digits_at(second, 1);
    fields.tm_isdst = -1;
    const int offset_hours = digits_at(offset, 1);
    const int offset_minutes = digits_at(offset, offset.size() - 2);
    if (!(std::chrono::year{fields.tm_year + 1900} / (fields.tm_mon + 1) / fields.tm_mday).ok()) return std::nullopt;
    if (fields.tm_hour > 23 || fields.tm_min > 59 || fields.tm_sec > 60) return std::nullopt;
    if (offset_hours > 23 || offset_minutes > 59) return std::nullopt;
    const WallTime ahead_of_utc = (offset.starts_with('-') ? -1 : 1) * (offset_hours * 3600 + offset_minutes * 60);
    const WallTime seconds = has_zone ? ::timegm(&fields) - ahead_of_utc : std::mktime(&fields);
    return seconds * second_us + digits_at(fraction + "0000000", 1, 6);
}

}  // namespace

std::string local_time_text(WallTime time) {
    const std::time_t seconds = time / second_us;
    std::tm fields{};
    ::localtime_r(&seconds, &fields);
    std::array<char, 32> text{};
    return {text.data(), std::strftime(text.data(), text.size(), "%F %T", &fields)};
}

std::optional<WallTime> parse_time(std::string_view text, WallTime now) {
    if (text == "now") return now;
    if (text == "today") return parse_time(local_date(now), now);
    // Go back from noon, because not every day has 24 hours.
    if (text == "yesterday") return parse_time("today", parse_time("12:00", now).value_or(now) - 86'400 * second_us);
    if (text.find(':') == 2) return parse_time((local_date(now) + ' ').append(text), now);
    auto time = parse_ago(text, now);
    if (!time) time = parse_date(text);
    return time ? std::optional{std::max<WallTime>(*time, 1)} : std::nullopt;
}

Result<WallTime> choose_time(const char* option, const std::optional<std::string>& text) {
    if (!text) return 0;
    if (const auto time = parse_time(*text, moment_now().wall_us)) return *time;
    return invalid_value(option, *text, std::string{"a time such as "}.append(time_forms));
}

}  // namespace anel::command
