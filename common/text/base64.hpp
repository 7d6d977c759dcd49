// Base64 with the standard alphabet and padding (RFC 4648, section 4).
#pragma once

#include <string>
#include <string_view>

namespace anel {

void append_base64(std::string& text, std::string_view bytes);
[[nodiscard]] inline std::string to_base64(std::string_view bytes) {
    std::string text;
    append_base64(text, bytes);
    return text;
}
/// Decodes `text` and appends the result to `bytes`. Returns false if the text is not valid base64.
[[nodiscard]] bool append_from_base64(std::string& bytes, std::string_view text);

}  // namespace anel
