#include "ring/tools/read/time_text.hpp"

#include <chrono>
#include <ctime>
#include <regex>

#include "common/lines.hpp"

namespace anel::command {
namespace {

constexpr WallTime second_us = 1'000'000;

std::optional<WallTime> parse_ago(std::string_view text, WallTime now) {
    constexpr std::string_view units = "smhdw";
    constexpr std::array<WallTime, 5> seconds{1, 60, 3600, 86'400, 604'800};
    const auto unit = text.empty() ? units.npos : units.find(text.back());
    if (unit == units.npos) return std::nullopt;
    const auto count = parse_number<std::uint32_t>(text.substr(0, text.size() - 1));
    if (!count) return std::nullopt;
    return now - std::min(WallTime{*count} * seconds[unit], now / second_us) * second_us;
}

std::optional<WallTime> parse_date(std::string_view text) {
    static const std::regex form{R"((\d{4})-(\d\d)-(\d\d)(?:[Tt ](\d\d):(\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?)?)"
                                 R"( ?(?:([Zz]|UTC)|([+-])(\d\d):?(\d\d))?)"};
    std::match_results<std::string_view::const_iterator> part;
    if (!std::regex_match(text.begin(), text.end(), part, form)) return std::nullopt;
    const auto number = [&](std::size_t index) { return parse_number<int>(part.str(index)).value_or(0); };
    const std::chrono::year_month_day date = std::chrono::year{number(1)} / number(2) / number(3);
    if (!date.ok() || number(4) > 23 || number(5) > 59 || number(6) > 60) return std::nullopt;
    if (number(10) > 23 || number(11) > 59) return std::nullopt;
    std::tm fields{};
    fields.tm_year = number(1) - 1900;
    fields.tm_mon = number(2) - 1;
    fields.tm_mday = number(3);
    fields.tm_hour = number(4);
    fields.tm_min = number(5);
    fields.tm_sec = number(6);
    fields.tm_isdst = -1;
    const WallTime ahead_of_utc = (part[9] == "-" ? -1 : 1) * (number(10) * 3600 + number(11) * 60);
    const WallTime seconds =
        part[8].matched || part[9].matched ? ::timegm(&fields) - ahead_of_utc : std::mktime(&fields);
    return seconds * second_us + *parse_number<WallTime>((part.str(7) + "000000").substr(0, 6));
}

}  // namespace

std::optional<WallTime> parse_time(std::string_view text, WallTime now) {
    if (text == "now") return now;
    const auto time = text.starts_with('-') ? parse_ago(text.substr(1), now) : parse_date(text);
    return time ? std::optional{std::max<WallTime>(*time, 1)} : std::nullopt;
}

}  // namespace anel::command
