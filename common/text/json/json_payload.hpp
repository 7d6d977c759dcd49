// Embeds a JSON payload in a line verbatim, so that its numbers and keys are preserved.
#pragma once

#include <string>
#include <string_view>

namespace anel {

/// Receivers drop a whole batch if one event in it is nested too deeply, and may still report success. Fluent Bit 4
/// allows 32 levels, of which the line takes one, and a batch of lines another.
inline constexpr int payload_depth_max = 30;

/// Whether the payload is one JSON object (RFC 8259) that common tools can read: it is UTF-8, has no unpaired
/// surrogate, and is nested at most `depth_max` levels deep. We are this strict because jq and DuckDB abort the whole
/// query if they cannot parse one row.
[[nodiscard]] bool is_json_object(std::string_view payload, int depth_max = payload_depth_max);

/// Appends the members of a `jsonl` line that hold the payload:
/// - `json` for an object that can be written byte for byte;
/// - `message` and then `json` for an object that cannot, for example because it has line breaks, or because `json` has
///   U+FFFD in place of `\u0000` or an unpaired surrogate;
/// - `message` or `message_base64` for anything else, including objects that some readers would reject.
///
/// These rules are part of the ledger's format, and docs/reference/json.md lists them.
void append_payload_members(std::string& line, std::string_view payload);

}  // namespace anel
