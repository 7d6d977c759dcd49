#include "programs/anel/support/time_text.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <ctime>
#include <filesystem>
#include <format>
#include <tuple>

#include "common/base/try.hpp"
#include "common/os/clock.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "common/text/text_scan.hpp"
#include "common/text/time_zone.hpp"
#include "common/text/utc_time.hpp"
#include "programs/shared/cli/arguments.hpp"
#include "programs/shared/cli/console.hpp"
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
    if (text != typed.data() + typed.size() || fields.tm_sec > 60 || std::abs(fields.tm_gmtoff) > 14L * 3600)
        return std::nullopt;
    const WallTime offset = std::exchange(fields.tm_sec, 0) - fields.tm_gmtoff;
    const WallTime utc = has_zone ? ::timegm(&fields) : 0;
    const auto seconds = has_zone ? std::pair{utc, utc} : local_seconds(fields);
    if (!seconds || utc == -1) return std::nullopt;
    const auto [first, last] = *seconds;
    return TypedTime{(first + offset) * second_us + fraction,
                     ((has_time ? last : first) + offset) * second_us + fraction + unit};
}

/// Splits what may be meant as a range, such as 14:00-15:00, although its end could be an offset from UTC.
std::optional<std::pair<std::string, std::string>> ends_of_range(std::string_view text) {
    const auto colon = text.find(':');
    const auto dash = text.find('-', colon);
    if (dash == text.npos) return std::nullopt;
    const auto date = text.substr(0, text.find_last_of("Tt ", colon) + 1);
    const auto first = trimmed(text.substr(date.size(), dash - date.size()));
    const auto last = trimmed(text.substr(dash + 1));
    if (last.size() > 2 && !last.contains(':')) return std::nullopt;
    const auto hour_of = [](std::string_view time) { return parse_number(take_until(':', time)); };
    const bool rises =
        std::ranges::count(first, ':') == std::ranges::count(last, ':') && hour_of(first) <= hour_of(last);
    if (!date.empty() && !(date.ends_with(' ') && rises) && hour_of(last) <= 12U) return std::nullopt;
    return std::pair{std::format("{}{}", date, first),
                     std::format("{}{}{}", date, last, last.contains(':') ? "" : ":00")};
}

Result<TypedTime> choose_time(const char* option, const std::string& text, WallTime now) {
    if (const auto ends = ends_of_range(trimmed(text));
        ends && parse_time(ends->first, now) && parse_time(ends->second, now)) {
        const bool rises = parse_time(ends->first, now)->begin <= parse_time(ends->second, now)->begin;
        const auto range = rises
                               ? std::format("--since {} --until {}", shell_word(ends->first), shell_word(ends->second))
                               : "--since and --until with their dates";
        return invalid_value(
            option, text,
            std::format("one time; for a range, use {}, and write an offset as in 2026-12-26T14:00:00-03:00", range));
    }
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

std::optional<TypedTime> parse_period(std::string_view text, WallTime now) {
    using namespace std::chrono;
    auto typed = ascii_lower(trimmed(text));
    if (typed == "today" || typed == "yesterday")
        typed = local_date(parse_time(typed, now).value_or(TypedTime{}).begin);
    const char* rest = typed.c_str();
    std::tm fields{};
    fields.tm_mday = 1;
    if (!take(rest, {"%Y"}, fields) || rest != typed.data() + 4) return std::nullopt;
    const bool has_month = take(rest, {"-%m"}, fields);
    const bool has_day = has_month && take(rest, {"-%d"}, fields);
    const bool has_hour = has_day && (*rest == 't' || *rest == ' ') && take(rest, {"t%H", " %H"}, fields);
    const char* zone = take(rest, {" z", " utc"}, fields) ? "Z" : "";
    const auto date = year{fields.tm_year + 1900} / (fields.tm_mon + 1) / fields.tm_mday;
    if (rest != typed.data() + typed.size() || !date.ok()) return std::nullopt;
    const auto begin = sys_days{date} + hours{fields.tm_hour};
    const auto end = has_day ? begin + hours{has_hour ? 1 : 24} : sys_days{date + months{has_month ? 1 : 12}};
    const auto at = [&](sys_time<hours> time) {
        const auto minute = utc_text(microseconds{time.time_since_epoch()}.count())
                                .substr(0, std::string_view{"2026-12-26T14:00"}.size());
        return parse_time(minute + zone, now);
    };
    return at(begin) && at(end) ? std::optional{TypedTime{at(begin)->begin, at(end)->begin}} : std::nullopt;
}

std::string local_zone_name() {
    if (TimeZone::local().is_utc()) return "UTC";
    auto name = variable("TZ");
    if (name.starts_with(':')) name.erase(0, 1);
    if (name.empty()) name = "/etc/localtime";
    std::error_code is_no_link;
    const auto target = name.starts_with('/') ? std::filesystem::read_symlink(name, is_no_link).string() : "";
    constexpr std::string_view database = "zoneinfo/";
    for (const auto& path : {name, target}) {
        if (path.contains(database)) return path.substr(path.find(database) + database.size());
    }
    return name;
}

Option& add_during_option(Command& command, PeriodFlags& flags) {
    auto& option =
        command.add("--during", &flags.during,
                    std::format("Select a whole year, month, day or hour, in local time: {}", period_forms), "PERIOD");
    option.excludes = {"--since", "--until"};
    return option;
}

Result<Search> choose_period(const PeriodFlags& flags) {
    const auto& [since, until, during] = flags;
    const WallTime now = moment_now().wall_us;
    if (during) {
        const auto whole = parse_period(*during, now);
        if (!whole) return invalid_value("--during", *during, std::format("a period such as {}", period_forms));
        return Search{.since = whole->begin, .until = std::max<WallTime>(whole->end - 1, 1)};  // 0 would be no limit
    }
    Search period{.since = since ? ANEL_TRY(choose_time("--since", *since, now)).begin : 0};
    if (!until) return period;
    const auto [begin, end] = ANEL_TRY(choose_time("--until", *until, now));
    period.until = std::max(begin, end - 1);
    if (end > period.since) return period;
    const auto* hint =
        end == period.since
            ? ". A date, today and yesterday mean midnight: to include a day, name the next one, or use --during"
            : "";
    return failure(ErrorCode::bad_configuration,
                   std::format("the period is empty, because --until {} is not after --since {}{}", *until,
                               since.value_or(""), hint));
}

}  // namespace anel::command
