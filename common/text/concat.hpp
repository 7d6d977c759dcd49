// Builds text from parts.
#pragma once

#include <algorithm>
#include <array>
#include <charconv>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <format>
#include <iterator>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>

namespace anel {

/// Returns the items as std::format prints them, with the separator between them.
[[nodiscard]] std::string join(std::ranges::input_range auto&& items, std::string_view separator) {
    std::string text;
    for (std::string_view before; const auto& item : items) {
        std::format_to(std::back_inserter(text), "{}{}", before, item);
        before = separator;
    }
    return text;
}

/// Appends string literals and integers. This is for lines that run once per message, where std::format would take four
/// times as long. It fills a buffer on the stack first, because that is much faster than appending each part.
template <class... Parts>
    requires((std::integral<Parts> || std::is_bounded_array_v<Parts>) && ...)
void append_parts(std::string& text, const Parts&... parts) {
    constexpr std::size_t digits_max = 20;  // of a 64-bit integer, including a minus sign
    std::array<char, ((std::integral<Parts> ? digits_max : sizeof(Parts)) + ...)> buffer;
    char* end = buffer.data();
    const auto put = [&end]<class Part>(const Part& part) {
        if constexpr (std::integral<Part>) end = std::to_chars(end, end + digits_max, part).ptr;
        else end = std::copy_n(part, std::extent_v<Part> - 1, end);
    };
    (put(parts), ...);
    text.append(buffer.data(), static_cast<std::size_t>(end - buffer.data()));
}

/// Appends 16 hexadecimal digits. Like append_parts(), this is much faster than std::format.
inline void append_hex(std::string& text, std::uint64_t number) {
    text.append(16, '0');
    for (auto digit = text.rbegin(); number != 0; number /= 16) *digit++ = "0123456789abcdef"[number % 16];
}

}  // namespace anel
