// The inner loops of escaping and searching. TextScan has a portable and an AVX2 version, with the same results.
#pragma once

#include <array>
#include <string>
#include <string_view>

namespace anel {

[[nodiscard]] constexpr char ascii_lower(char byte) {
    return byte >= 'A' && byte <= 'Z' ? static_cast<char>(byte - 'A' + 'a') : byte;
}
[[nodiscard]] std::string ascii_lower(std::string_view text);

/// Printable ASCII other than the backslash.
[[nodiscard]] constexpr bool is_plain(char byte) { return byte >= ' ' && byte <= '~' && byte != '\\'; }
/// Returns the length of the longest prefix whose bytes all satisfy is_plain().
[[nodiscard]] std::size_t plain_length(std::string_view text);

/// A literal string to search for.
struct Needle {
    /// @param any_case  ignore the case of ASCII letters
    explicit Needle(std::string_view wanted, bool any_case = false);
    /// Like `haystack.find(text, from)`, except that `from` must not be past the end.
    [[nodiscard]] std::size_t find_in(std::string_view haystack, std::size_t from = 0) const;
    [[nodiscard]] bool is_in(std::string_view haystack) const { return find_in(haystack) != haystack.npos; }

    std::string text;  ///< in lower case if `ignores_case`
    bool ignores_case;
    std::array<std::size_t, 3> probes{};  ///< the offsets in `text` of three rare bytes, which are compared first
};

struct TextScan {
    /// The functions below may write this many bytes past the end of their output.
    static constexpr std::size_t slack_bytes = 16;

    /// Copies `text`, replacing each `"` with `\"`. Returns the end of the output.
    char* (*escape_quotes)(std::string_view text, char* output);
    /// Reverses escape_quotes(), consuming `text` up to the first backslash that is not followed by `"`. Returns the
    /// end of the output.
    char* (*unescape_quotes)(std::string_view& text, char* output);
    /// The first position of the needle, or npos.
    std::size_t (*find)(std::string_view text, const Needle& needle);
    /// The first position of `\u002` to `\u007`, with which the JSON escapes of printable ASCII begin, or npos.
    std::size_t (*find_ascii_escape)(std::string_view text);
};

extern const TextScan portable_text_scan;
/// The fastest version that this processor supports.
[[nodiscard]] const TextScan& text_scan();

}  // namespace anel
