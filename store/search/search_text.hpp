// Normalizes payloads for searching. The word index must include the words from every normalized form, or searches
// would miss matches.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace anel {

/// Decodes JSON escapes such as `\u00e9` and `\/` in a payload. Decoding starts at the first quotation mark. This
/// handles JSON that follows a plain text prefix, but leaves unquoted text such as `C:\new` unchanged. Returns nullopt
/// if no backslash follows a quotation mark.
/// @param origins  if set, maps each offset in the result (including the end) to an offset in `payload`
[[nodiscard]] std::optional<std::string> without_json_escapes(std::string_view payload,
                                                              std::vector<std::size_t>* origins = nullptr);

/// Decodes the contents of a valid JSON string. An unpaired surrogate becomes three bytes that are not UTF-8, so that
/// different strings stay different.
void append_json_decoded(std::string& text, std::string_view contents);

/// Converts text to lowercase for case-insensitive matching, regardless of the user's locale. A letter is left
/// unchanged if folding would alter its UTF-8 length. This preserves offsets, and keeps non-ASCII letters from becoming
/// part of an ASCII word.
[[nodiscard]] std::string fold_case(std::string_view text);
/// Returns all characters that fold_case() makes equal to this valid UTF-8 character outside ASCII, itself included.
[[nodiscard]] std::vector<std::string> case_variants(std::string_view character);
/// Returns the `\uXXXX` that stands for such a character, or for the first half of its surrogate pair.
[[nodiscard]] std::string first_json_escape(std::string_view character);

/// Whether the user's locale uses UTF-8. As in grep, that decides whether letters outside ASCII are part of a word.
[[nodiscard]] bool has_utf8_locale();
/// Whether the locale C.UTF-8 is installed. Without it, fold_case() changes only ASCII letters.
[[nodiscard]] bool knows_unicode();

enum class Letters { ascii, unicode };
/// Returns true if [begin, end) is neither preceded nor followed by a letter, a digit or `_`.
[[nodiscard]] bool is_whole_word(std::string_view text, std::size_t begin, std::size_t end, Letters letters);

}  // namespace anel
