// Helpers to parse text that people write by hand: lines of files, arguments, names.
#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace anel {

inline constexpr std::string_view blanks = " \t\r";

/// The text without leading and trailing blanks.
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

/// Returns none if the text is not just decimal digits, or the number does not fit.
template <class Number = std::uint64_t>
std::optional<Number> parse_number(std::string_view text) {
    Number number{};
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
    if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    return number;
}

/// The numbers of a list such as "7,8". Whatever else is between the commas is left out.
inline std::vector<std::uint64_t> parse_numbers(std::string_view list) {
    std::vector<std::uint64_t> numbers;
    while (!list.empty()) {
        if (const auto number = parse_number(take_until(',', list))) numbers.push_back(*number);
    }
    return numbers;
}

}  // namespace anel
