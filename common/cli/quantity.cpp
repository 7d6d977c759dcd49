#include "common/cli/quantity.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cctype>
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
constexpr std::uint64_t day_ms = 86'400'000;
constexpr std::array<Unit, 7> time_units{{{365 * day_ms, "y year years"},
                                          {7 * day_ms, "w week weeks"},
                                          {day_ms, "d day days"},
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

/// Parses a number with up to three decimals, multiplies it by its unit, and rounds down.
std::optional<std::uint64_t> parse_quantity(std::string_view text, std::span<const Unit> units, std::uint64_t factor) {
    const auto digits = std::min(text.find_first_not_of("0123456789."), text.size());
    if (digits < text.size()) {
        const auto name = text.substr(digits + (text[digits] == ' ' ? 1 : 0));
        const auto unit = std::ranges::find_if(units, [&](const Unit& one) { return is_name_of(one, name); });
        if (unit == units.end()) return std::nullopt;
        factor = unit->factor;
    }
    auto decimals = text.substr(0, digits);
    const auto whole = parse_number(take_until('.', decimals));
    const auto thousandths = parse_number(fmt::format("{:0<3}", decimals));
    // Allow a decimal point only if there is a unit, because in some countries "1.000" means one thousand.
    const bool has_point = text.find('.') != text.npos;
    if (has_point && (digits == text.size() || decimals.empty() || decimals.size() > 3)) return std::nullopt;
    if (!whole || !thousandths || *whole >= std::numeric_limits<std::uint64_t>::max() / factor) return std::nullopt;
    return *whole * factor + *thousandths * factor / 1000;
}

/// Formats the value in the largest unit that divides it evenly. Returns an empty string if there is no such unit.
std::string exact_text(std::uint64_t value, std::span<const Unit> units) {
    for (const auto& [factor, names] : units) {
        if (value != 0 && value % factor == 0)
            return fmt::format("{}{}", value / factor, names.substr(0, names.find(' ')));
    }
    return {};
}

}  // namespace

std::optional<std::uint64_t> parse_bytes(std::string_view text) { return parse_quantity(text, size_units, 1); }

std::optional<std::uint64_t> parse_duration(std::string_view text, std::chrono::milliseconds unit) {
    if (text.ends_with('M')) return std::nullopt;  // ambiguous between months and minutes
    const auto unit_ms = static_cast<std::uint64_t>(unit.count());
    const auto ms = parse_quantity(text, time_units, unit_ms);
    return ms && *ms % unit_ms == 0 ? std::optional{*ms / unit_ms} : std::nullopt;
}

std::string bytes_text(std::uint64_t bytes) {
    const auto text = exact_text(bytes, std::span{size_units}.first(size_units.size() - 1));
    return text.empty() ? std::to_string(bytes) : text;
}

std::string seconds_text(std::uint64_t seconds) {
    return seconds == 0 ? "0" : exact_text(seconds * 1000, std::span{time_units}.subspan(2));
}

}  // namespace anel
