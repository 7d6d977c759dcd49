// Decodes the parts of a URL.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/text/escape.hpp"
#include "common/text/lines.hpp"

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

struct UrlParameter {
    std::string_view text;  ///< `name=value`, as it was written
    std::string name;
    std::optional<std::string> value;  ///< nullopt if an escape is invalid
};

/// Splits and decodes a query. Empty parameters are left out.
[[nodiscard]] inline std::vector<UrlParameter> parameters_of(std::string_view query,
                                                             std::string_view separators = "&") {
    std::vector<UrlParameter> parameters;
    while (!query.empty()) {
        const auto text = query.substr(0, query.find_first_of(separators));
        query.remove_prefix(std::min(text.size() + 1, query.size()));
        auto value = text;
        const auto name = take_until('=', value);
        if (!text.empty())
            parameters.push_back({text, percent_decoded(name, ' ').value_or(""), percent_decoded(value, ' ')});
    }
    return parameters;
}

}  // namespace anel
