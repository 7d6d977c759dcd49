// The two output formats, which are described in docs/internals/design.md, section 8.
#pragma once

#include <string_view>

namespace anel {

/// The numbers are stored in `.anel/ledger`. Formats 1 to 8 used 0 and 1 (see folder_version.hpp).
enum class OutputFormat { classic = 2, jsonl = 3 };

[[nodiscard]] constexpr bool is_jsonl(OutputFormat format) { return format == OutputFormat::jsonl; }
[[nodiscard]] constexpr const char* name_of(OutputFormat format) { return is_jsonl(format) ? "jsonl" : "classic"; }

/// The line that ends each non-empty round in the `classic` format.
inline constexpr std::string_view classic_separator = "########################################################\n";
static_assert(classic_separator.size() == 57);

/// A `jsonl` line ends like this if, and only if, it has the member `json`.
inline constexpr std::string_view json_member_ending = "}}\n";

}  // namespace anel
