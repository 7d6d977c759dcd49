#include "programs/shared/cli/quantity.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cmath>
#include <format>
#include <limits>
#include <span>

#include "common/text/lines.hpp"

namespace anel {
namespace {

struct Unit {
    std::uint64_t factor;
    std::string_view names;  ///< space-separated; the first is used for printing
};

// Both lists begin with the largest unit.
constexpr std::array<Unit, 9> size_units{{{std::uint64_t{1} << 40U, "TiB Ti T"},
                                          {1'000'000'000'000, "TB"},
                                          {std::uint64_t{1} << 30U, "GiB Gi G"},
                                          {1'000'000'000, "GB"},
                                          {std::uint64_t{1} << 20U, "MiB Mi M"},
                                          {1'000'000, "MB"},
                                          {1024, "KiB Ki K"},
                                          {1000, "kB"},
                                          {1, "B bytes"}}};
constexpr std::uint64_t one_day = 86'400'000;
constexpr std::array<Unit, 7> time_units{{{365 * one_day, "y year years"},
                                          {7 * one_day, "w week weeks"},
                                          {one_day, "d day days"},
                                          {3'600'000, "h hour hours"},
                                          {60'000, "m min minute minutes"},
                                          {1000, "s sec second seconds"},
                                          {1, "ms"}}};

bool is_name_of(const Unit& unit, std::string_view name) {
    const auto lower = [](unsigned char letter) { return std::tolower(letter); };
    for (auto rest = unit.names; !rest.empty();) {
        if (std::ranges::equal(take_until(' ', rest), name, {}, lower, lower)) return true;
    }
    return false;
}

/// In many countries, "1.500" is fifteen hundred. No such number begins with 0, or has four digits before the point.
bool has_ambiguous_point(std::string_view text) {
    const auto number = text.substr(0, text.find_first_not_of("0123456789."));
    const auto point = number.find('.');
    return point >= 1 && point <= 3 && number.size() == point + 4 && number.front() != '0';
}

/// Parses a decimal number, multiplies it by its unit, and rounds down.
std::optional<std::uint64_t> parse_quantity(std::string_view text, std::span<const Unit> units, std::uint64_t factor) {
    text = trimmed(text);
    if (has_ambiguous_point(text)) return std::nullopt;
    const auto digits = std::min(text.find_first_not_of("0123456789."), text.size());
    if (digits < text.size()) {
        const auto name = trimmed(text.substr(digits));
        const auto unit = std::ranges::find_if(units, [&](const Unit& one) { return is_name_of(one, name); });
        if (unit == units.end()) return std::nullopt;
        factor = unit->factor;
    }
    auto decimals = text.substr(0, digits);
    const bool has_point = decimals.find('.') != text.npos;
    const auto whole = parse_number(take_until('.', decimals));
    if (has_point && (decimals.empty() || decimals.find('.') != text.npos || factor == 1)) return std::nullopt;
    if (!whole || *whole >= std::numeric_limits<std::uint64_t>::max() / factor) return std::nullopt;
    std::uint64_t fraction = 0;
    for (auto digit = decimals.rbegin(); digit != decimals.rend(); ++digit)
        fraction = (fraction + static_cast<std::uint64_t>(*digit - '0') * factor) / 10;
    return *whole * factor + fraction;
}

/// Formats the value in the largest unit that divides it evenly. Returns an empty string if there is no such unit.
std::string exact_text(std::uint64_t value, std::span<const Unit> units) {
    for (const auto& [factor, names] : units) {
        if (value != 0 && value % factor == 0)
            return std::format("{}{}", value / factor, names.substr(0, names.find(' ')));
    }
    return {};
}

}  // namespace

std::string ambiguity_note(std::string_view text) {
    text = trimmed(text);
    if (!has_ambiguous_point(text)) return {};
    const auto point = text.find('.');
    const auto unit = text.substr(point + 4);
    auto fraction = std::string{text.substr(0, point + 4)};
    if (fraction.ends_with('0')) fraction.resize(std::max(fraction.find_last_not_of('0'), point + 1) + 1);
    else fraction += '0';
    return std::format("; the point may also separate thousands, so write {}{} or {}{}", text.substr(0, point),
                       text.substr(point + 1), fraction, unit);
}

std::optional<std::uint64_t> parse_bytes(std::string_view text) { return parse_quantity(text, size_units, 1); }

std::optional<std::uint64_t> parse_milliseconds(std::string_view text, std::chrono::milliseconds unit) {
    if (trimmed(text).ends_with('M')) return std::nullopt;  // ambiguous between months and minutes
    return parse_quantity(text, time_units, static_cast<std::uint64_t>(unit.count()));
}

std::optional<std::uint64_t> parse_timeout(std::string_view text, std::uint64_t most_ms) {
    if (const auto ms = parse_milliseconds(text, std::chrono::seconds{1})) return std::min(*ms, most_ms);
    text = trimmed(text);
    double seconds = 0;
    const auto [end, error] = std::from_chars(text.begin(), text.end(), seconds);
    const bool is_ambiguous = has_ambiguous_point(text) && !text.contains('e');
    if (error != std::errc{} || end != text.end() || is_ambiguous || !(seconds >= 0)) return std::nullopt;
    return static_cast<std::uint64_t>(std::min(std::round(seconds * 1000), static_cast<double>(most_ms)));
}

std::optional<std::uint64_t> parse_duration(std::string_view text, std::chrono::milliseconds unit) {
    const auto unit_ms = static_cast<std::uint64_t>(unit.count());
    const auto ms = parse_milliseconds(text, unit);
    return ms && *ms % unit_ms == 0 ? std::optional{*ms / unit_ms} : std::nullopt;
}

std::string bytes_text(std::uint64_t bytes) {
    const auto text = exact_text(bytes, std::span{size_units}.first(size_units.size() - 1));
    return text.empty() ? std::to_string(bytes) : text;
}

std::string milliseconds_text(std::uint64_t ms) {
    return ms == 0 ? "0" : exact_text(ms, std::span{time_units}.subspan(2));
}

}  // namespace anel
