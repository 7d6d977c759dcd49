// Writes any bytes as one line of text that people can read, and from which a program can get the same bytes back.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace anel {

/// Appends `payload`, with `\n`, `\t`, `\r`, `\\` and `\xNN` for everything that is not printable UTF-8. For
/// example, the three bytes 'a', line feed, 0xff become `a\n\xff`.
void append_escaped(std::string& text, std::string_view payload);

/// Appends a member of a JSON object: `"key":"text"`. JSON cannot carry bytes that are not UTF-8, so those become
/// `"key_base64":"..."`.
void append_json_member(std::string& text, std::string_view key, std::string_view raw);

/// Appends the bytes that append_escaped() was given, or those of a JSON string of append_json_member() without its
/// quotation marks. @return false: the text has an escape that neither of them writes.
[[nodiscard]] bool append_unescaped(std::string& raw, std::string_view text);

/// The length of the first UTF-8 character, or 0 if it is not well formed (table 3-7 of the Unicode standard).
[[nodiscard]] std::size_t utf8_length(std::string_view text);
void append_utf8(std::string& text, unsigned code_point);
/// Removes a number of that many hexadecimal digits from the start of `text`.
[[nodiscard]] std::optional<unsigned> take_hex(std::string_view& text, std::size_t digits);

/// Whether the text is well formed UTF-8, printable or not.
[[nodiscard]] bool is_utf8(std::string_view text);

}  // namespace anel
