#include "programs/anel/support/time_text.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <format>
#include <tuple>

#include "common/base/try.hpp"
#include "common/os/clock.hpp"
#include "common/text/lines.hpp"
#include "common/text/text_scan.hpp"
#include "programs/shared/cli/arguments.hpp"
#include "programs/shared/cli/quantity.hpp"

namespace anel::command {
namespace {

constexpr WallTime second_us = 1'000'000;

/// Parses a relative time, such as "-10m", "10m", "10min" or "10 minutes ago".
std::optional<WallTime> parse_ago(std::string_view text, WallTime now) {
    if (text.starts_with('-')) text.remove_prefix(1);
    else if (text.ends_with(" ago")) text.remove_suffix(4);
    const auto ms = parse_milliseconds(text, std::chrono::seconds{1});
    if (!ms || text.find_first_not_of("0123456789.") == text.npos) return std::nullopt;  // a unit is required
    return now - static_cast<WallTime>(std::min(*ms, static_cast<std::uint64_t>(now / 1000))) * 1000;
}

std::string local_date(WallTime time) { return local_time_text(time).substr(0, std::string_view{"2026-12-26"}.size()); }

/// Consumes what strptime() accepts for the first of the formats that fits.
bool take(const char*& text, std::initializer_list<const char*> formats, std::tm& fields) {
    return std::ranges::any_of(formats, [&](const char* format) {
        auto taken = fields;
        const char* end = ::strptime(text, format, &taken);
        if (end != nullptr) std::tie(text, fields) = std::pair{end, taken};
        return end != nullptr;
    });
}

/// Consumes the decimals of a second. Returns them in microseconds, and divides `unit` by ten for each.
WallTime take_fraction(const char*& text, WallTime& unit) {
    const auto is_digit = [](char letter) { return letter >= '0' && letter <= '9'; };
    WallTime fraction = 0;
    if ((*text != '.' && *text != ',') || !is_digit(text[1])) return 0;
    for (++text; is_digit(*text); ++text) {
        if (unit > 1) fraction += (*text - '0') * (unit /= 10);
    }
    return fraction;
}

/// Returns the first and the last second at which local clocks show this time, or nullopt if mktime() cannot tell.
std::optional<std::pair<WallTime, WallTime>> local_seconds(const std::tm& typed) {
    std::vector<WallTime> exact;
    std::optional<WallTime> skipped;
    for (const int is_summer : {0, 1}) {
        auto fields = typed;
        fields.tm_isdst = is_summer;
        const WallTime seconds = std::mktime(&fields);
        // Some versions of glibc fail if the zone has no such season. A whole minute is never -1.
        if (seconds == -1) continue;
        if (fields.tm_hour == typed.tm_hour && fields.tm_min == typed.tm_min) exact.push_back(seconds);
        else skipped = std::max(skipped.value_or(seconds), seconds);
    }
    if (!exact.empty()) return std::minmax(exact.front(), exact.back());
    // If the clocks skip this time, it is read as if they had not changed yet.
    return skipped.transform([](WallTime seconds) { return std::pair{seconds, seconds}; });
}

/// Parses a date with an optional time and zone. The default zone is local time.
std::optional<TypedTime> parse_date(const std::string& typed) {
    std::tm fields{};
    const char* text = typed.c_str();
    // Without all digits of the year, this could also be a day, a month and a year.
    if (typed.find('-') != 4 || !take(text, {"%F"}, fields)) return std::nullopt;
    if (!(std::chrono::year{fields.tm_year + 1900} / (fields.tm_mon + 1) / fields.tm_mday).ok()) return std::nullopt;
    // strptime() would take a third digit of the day for the hour.
    const bool has_time =
        std::string_view{"Tt "}.find(*text) != std::string_view::npos && take(text, {"T%R", "t%R", " %R"}, fields);
    WallTime unit = !has_time ? 0 : take(text, {":%S"}, fields) ? second_us : 60 * second_us;
    const WallTime fraction = unit == second_us ? take_fraction(text, unit) : 0;
    const bool has_zone = take(text, {" %z", " z", " UTC"}, fields);
    if (text != typed.data() + typed.size() || fields.tm_sec > 60 || std::abs(fields.tm_gmtoff) >= 86'400)
        return std::nullopt;
    const WallTime offset = std::exchange(fields.tm_sec, 0) - fields.tm_gmtoff;
    const WallTime utc = has_zone ? ::timegm(&fields) : 0;
    const auto seconds = has_zone ? std::pair{utc, utc} : local_seconds(fields);
    if (!seconds || utc == -1) return std::nullopt;
    const auto [first, last] = *seconds;
    return TypedTime{(first + offset) * second_us + fraction,
                     ((has_time ? last : first) + offset) * second_us + fraction + unit};
}

Result<TypedTime> choose_time(const char* option, const std::string& text, WallTime now) {
    if (const auto time = parse_time(text, now)) return *time;
    return invalid_value(option, text, std::format("a time such as {}{}", time_forms, ambiguity_note(text)));
}

}  // namespace

std::string local_time_text(WallTime time) {
    const std::time_t seconds = time / second_us;
    std::tm fields{};
    ::localtime_r(&seconds, &fields);
    std::array<char, 32> text{};
    return {text.data(), std::strftime(text.data(), text.size(), "%F %T", &fields)};
}

std::optional<TypedTime> parse_time(std::string_view text, WallTime now) {
    text = trimmed(text);
    const auto word = ascii_lower(text);
    if (word == "now") return TypedTime{now, now};
    if (word == "today") return parse_time(local_date(now), now);
    if (word == "yesterday") {
        // Go back from noon, because not every day has 24 hours.
        const auto noon = parse_time("12:00", now).value_or(TypedTime{now, now}).begin;
        return parse_time("today", noon - 86'400 * second_us);
    }
    const auto ago = parse_ago(text, now);
    const auto time =
        ago ? TypedTime{*ago, *ago} : parse_date((text.find(':') <= 2 ? local_date(now) + ' ' : "").append(text));
    if (!time) return std::nullopt;
    return TypedTime{std::max<WallTime>(time->begin, 1), std::max<WallTime>(time->end, 1)};
}

Result<Search> choose_period(const std::optional<std::string>& since, const std::optional<std::string>& until) {
    const WallTime now = moment_now().wall_us;
    Search period{.since = since ? ANEL_TRY(choose_time("--since", *since, now)).begin : 0};
    if (!until) return period;
    const auto [begin, end] = ANEL_TRY(choose_time("--until", *until, now));
    period.until = std::max(begin, end - 1);
    if (end > period.since) return period;
    const auto* hint =
        end == period.since ? ". A date, today and yesterday mean midnight: to include a day, name the next one" : "";
    return failure(ErrorCode::bad_configuration,
                   std::format("the period is empty, because --until {} is not after --since {}{}", *until,
                               since.value_or(""), hint));
}

}  // namespace anel::command
