// Helpers for parsing lines, arguments and names.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace anel {

inline constexpr std::string_view blanks = " \t\r";

/// Strips leading and trailing whitespace.
inline std::string_view trimmed(std::string_view text) {
    const auto begin = text.find_first_not_of(blanks);
    if (begin == std::string_view::npos) return {};
    return text.substr(begin, text.find_last_not_of(blanks) - begin + 1);
}

/// Removes and returns the text before the next `separator`, or all of it if there is none. The separator is dropped.
inline std::string_view take_until(char separator, std::string_view& text) {
    const auto end = std::min(text.find(separator), text.size());
    const auto part = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    return part;
}

/// Parses a decimal number. Returns nullopt on invalid characters or overflow.
template <class Number = std::uint64_t>
std::optional<Number> parse_number(std::string_view text) {
    Number number{};
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return number;
}

/// Parses a comma-separated list such as "7,8", skipping any element that is not a number.
inline std::vector<std::uint64_t> parse_numbers(std::string_view list) {
    std::vector<std::uint64_t> numbers;
    while (!list.empty()) {
        if (const auto number = parse_number(take_until(',', list))) numbers.push_back(*number);
    }
    return numbers;
}

}  // namespace anel
