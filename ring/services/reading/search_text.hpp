// The normalized forms of a payload that a search matches against. The word index must cover all of them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace anel {

/// Decodes JSON escapes such as `\u00e9` and `\/` in a payload. Only escapes after the first quotation mark are
/// decoded, so JSON may follow a prefix and `C:\new` is left unchanged. Returns nullopt if no backslash follows a
/// quotation mark.
/// @param origins  if set, receives the payload offset of each byte in the result, and of its end
[[nodiscard]] std::optional<std::string> without_json_escapes(std::string_view payload,
                                                              std::vector<std::size_t>* origins = nullptr);

/// Folds case, independently of the locale. A letter is left unchanged if folding would alter its UTF-8 length. This
/// preserves offsets, and keeps non-ASCII letters from becoming part of an ASCII word.
[[nodiscard]] std::string fold_case(std::string_view text);

/// Whether the range has no adjacent letter, digit or `_`. As in grep, the user's locale defines what a letter is.
[[nodiscard]] bool is_whole_word(std::string_view text, std::size_t begin, std::size_t end);

}  // namespace anel
