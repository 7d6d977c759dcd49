// The two output formats, which are described in docs/DESIGN.md, section 8.
#pragma once

#include <string_view>

namespace anel {

/// Users choose `classic` or `jsonl`. A ledger of format version 8 has the matching `_v8` value for life, so use
/// is_jsonl() to tell the two formats apart. The numbers are stored in `.anel/ledger`.
enum class OutputFormat {
    classic_v8 = 0,  ///< has the same lines as `classic`
    jsonl_v8 = 1,    ///< stores JSON objects as strings, like all other payloads
    classic = 2,
    jsonl = 3,
};

[[nodiscard]] constexpr bool is_jsonl(OutputFormat format) {
    return format == OutputFormat::jsonl || format == OutputFormat::jsonl_v8;
}
[[nodiscard]] constexpr bool is_v8(OutputFormat format) { return format < OutputFormat::classic; }
[[nodiscard]] constexpr OutputFormat as_v8(OutputFormat format) {
    return is_jsonl(format) ? OutputFormat::jsonl_v8 : OutputFormat::classic_v8;
}

[[nodiscard]] constexpr const char* name_of(OutputFormat format) { return is_jsonl(format) ? "jsonl" : "classic"; }

/// The line that ends each non-empty round in the `classic` format.
inline constexpr std::string_view classic_separator = "########################################################\n";
static_assert(classic_separator.size() == 57);

/// A `jsonl` line ends like this if, and only if, it has the member `json`.
inline constexpr std::string_view json_member_ending = "}}\n";

}  // namespace anel
