// The two output formats, which are described in docs/DESIGN.md, section 8.
#pragma once

#include <string_view>

namespace anel {

enum class OutputFormat { classic, jsonl };

[[nodiscard]] constexpr const char* name_of(OutputFormat format) {
    return format == OutputFormat::classic ? "classic" : "jsonl";
}

/// The line that ends each non-empty round in the `classic` format.
inline constexpr std::string_view classic_separator = "########################################################\n";
static_assert(classic_separator.size() == 57);

}  // namespace anel
