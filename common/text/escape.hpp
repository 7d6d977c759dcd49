// Reversible escaping of arbitrary bytes as a single line of readable text.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace anel {

/// Appends `payload` to `text`, escaping backslashes and unprintable bytes as `\\`, `\n`, `\t`, `\r` or `\xNN`. For
/// example, the three bytes 'a', line feed, 0xff become `a\n\xff`.
void append_escaped(std::string& text, std::string_view payload);
/// Like append_escaped(), but keeps backslashes, because parts of the text may already be escaped.
void append_printable(std::string& text, std::string_view raw);

/// Quotes the text if necessary, so that a shell reads it as one word.
[[nodiscard]] std::string shell_word(std::string_view text);

/// Appends `"key":"text"` to a JSON object. If the value is not valid UTF-8, appends `"key_base64":"..."` instead.
void append_json_member(std::string& text, std::string_view key, std::string_view raw);

/// Appends well-formed JSON without changing its value. Line breaks and tabs between its tokens become spaces. Control
/// characters and line separators in its strings are escaped. Returns false, leaving partial output, if it is not UTF-8.
bool append_json_on_one_line(std::string& text, std::string_view json);

/// Reverses append_escaped(), or decodes the contents of a JSON string written by append_json_member(). Returns false
/// on an escape sequence that neither function produces.
[[nodiscard]] bool append_unescaped(std::string& raw, std::string_view text);

/// Whether a byte of UTF-8 is any but the first of its character.
[[nodiscard]] constexpr bool continues_character(char byte) {
    return (static_cast<unsigned char>(byte) & 0xc0U) == 0x80U;
}
/// The length of the first UTF-8 character, or 0 if it is not well formed (table 3-7 of the Unicode standard).
[[nodiscard]] std::size_t utf8_length(std::string_view text);
void append_utf8(std::string& text, unsigned code_point);
/// Parses exactly `digits` hexadecimal digits, and removes them from the front of `text`.
[[nodiscard]] std::optional<unsigned> take_hex(std::string_view& text, std::size_t digits);

/// Returns true if the text is valid UTF-8. Control characters are allowed.
[[nodiscard]] bool is_utf8(std::string_view text);

/// Returns the length in bytes of the first character, or 0 if it must be escaped. We escape invalid UTF-8, control
/// characters (C0, DEL and C1), the line and paragraph separators (U+2028 and U+2029), and the backslash.
[[nodiscard]] std::size_t printable_length(std::string_view text);

}  // namespace anel
