// Turns bytes into text. Only a byte order mark says that they are not UTF-8: an encoding is never guessed.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.hpp"

namespace anel {

inline constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

[[nodiscard]] constexpr std::string_view without_utf8_mark(std::string_view text) {
    return text.starts_with(utf8_mark) ? text.substr(utf8_mark.size()) : text;
}
/// Removes the CR of a line that ended with CR LF.
[[nodiscard]] constexpr std::string_view without_cr(std::string_view line) {
    return line.ends_with('\r') ? line.substr(0, line.size() - 1) : line;
}

/// Converts UTF-16 to UTF-8, part by part. The byte order mark becomes that of UTF-8.
class Utf16Decoder {
public:
    /// Returns nullopt unless the input begins with a byte order mark of UTF-16.
    [[nodiscard]] static std::optional<Utf16Decoder> for_input(std::string_view beginning);

    /// Appends the complete characters. Returns false at a surrogate that has no partner.
    [[nodiscard]] bool append(std::string& text, std::string_view bytes);
    /// Whether the input so far ends with a complete character.
    [[nodiscard]] bool is_complete() const { return rest_.empty(); }

private:
    bool is_swapped_ = false;  ///< the byte order is not that of this machine
    std::string rest_;         ///< the beginning of the next character
};

/// Returns the error for an input that Utf16Decoder cannot convert.
[[nodiscard]] std::unexpected<Error> invalid_utf16(std::string_view name);
/// Converts a whole input that has a byte order mark of UTF-16, and returns any other as it is. Fails with `malformed`.
Result<std::string> as_utf8(std::string bytes, std::string_view name);

}  // namespace anel
