// The forms of a payload in which a search looks. The word index must cover all of them.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace anel {

/// The payload with its JSON escapes decoded, such as `\u00e9` and `\/`. Only escapes after a quotation mark count, so
/// JSON may follow a prefix, and `C:\new` stays as it is. @return none if it has no backslash there
/// @param origins  if given, gets the payload's offset for each byte of the result, and for its end
[[nodiscard]] std::optional<std::string> without_json_escapes(std::string_view payload,
                                                              std::vector<std::size_t>* origins = nullptr);

/// The text with each letter in one canonical case, in any locale. A letter stays if its other case has another length
/// in UTF-8. So offsets do not change, and no foreign letter becomes part of an ASCII word.
[[nodiscard]] std::string fold_case(std::string_view text);

/// Whether no letter, digit or `_` is next to this range. As in grep, the user's locale says what a letter is.
[[nodiscard]] bool is_whole_word(std::string_view text, std::size_t begin, std::size_t end);

}  // namespace anel
