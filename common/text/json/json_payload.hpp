// Embeds a JSON payload in a row verbatim, so that its numbers and keys are preserved.
#pragma once

#include <string>
#include <string_view>

namespace anel::command {

/// Whether the payload is one JSON object (RFC 8259) that common tools can read: it is UTF-8, has no unpaired
/// surrogate, and is nested at most 100 levels deep. We are this strict because jq and DuckDB abort the whole query if
/// they cannot parse one row.
[[nodiscard]] bool is_json_object(std::string_view payload);

/// Appends an object that passed is_json_object(), on one line. Line breaks between its tokens become spaces. Control
/// characters and line separators in its strings are escaped, as in the output.
void append_json_object(std::string& row, std::string_view object);

}  // namespace anel::command
