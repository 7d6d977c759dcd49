// Decodes the parts of a URL.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/text/escape.hpp"

namespace anel {

/// Returns nullopt if an escape is invalid.
/// @param plus  what a plus sign stands for: itself in a path, and a space in a query
[[nodiscard]] inline std::optional<std::string> percent_decoded(std::string_view text, char plus = '+') {
    std::string value;
    while (!text.empty()) {
        const char letter = text.front();
        text.remove_prefix(1);
        if (letter != '%') value += letter == '+' ? plus : letter;
        else if (const auto byte = take_hex(text, 2)) value += static_cast<char>(*byte);
        else return std::nullopt;
    }
    return value;
}

}  // namespace anel
