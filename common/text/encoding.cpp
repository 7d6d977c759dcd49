#include "common/text/encoding.hpp"

#include <unistd.h>

#include <bit>
#include <cstring>
#include <format>
#include <locale>

namespace anel {

std::optional<Utf16Decoder> Utf16Decoder::for_input(std::string_view beginning) {
    const bool is_little_endian = beginning.starts_with("\xff\xfe");
    if (!is_little_endian && !beginning.starts_with("\xfe\xff")) return std::nullopt;
    Utf16Decoder decoder;
    decoder.is_swapped_ = is_little_endian != (std::endian::native == std::endian::little);
    return decoder;
}

/// iconv() would need a loadable module, which the static programs do not have.
bool Utf16Decoder::append(std::string& text, std::string_view bytes) {
    using Converter = std::codecvt<char16_t, char8_t, std::mbstate_t>;
    rest_ += bytes;
    std::u16string units(rest_.size() / 2, u'\0');
    if (is_swapped_) ::swab(rest_.data(), units.data(), 2 * std::ssize(units));
    else std::memcpy(units.data(), rest_.data(), 2 * units.size());
    std::u8string converted(3 * units.size(), u8'\0');
    std::mbstate_t state{};
    const char16_t* read = units.data();
    char8_t* written = converted.data();
    const auto result = std::use_facet<Converter>(std::locale::classic())
                            .out(state, units.data(), units.data() + units.size(), read, converted.data(),
                                 converted.data() + converted.size(), written);
    text.append(reinterpret_cast<const char*>(converted.data()), static_cast<std::size_t>(written - converted.data()));
    rest_.erase(0, 2 * static_cast<std::size_t>(read - units.data()));
    return result != Converter::error;
}

std::unexpected<Error> invalid_utf16(std::string_view name) {
    return failure(
        ErrorCode::malformed,
        std::format("{} begins with the byte order mark of UTF-16, but is cut off or not valid UTF-16", name));
}

Result<std::string> as_utf8(std::string bytes, std::string_view name) {
    auto decoder = Utf16Decoder::for_input(bytes);
    if (!decoder) return bytes;
    constexpr std::size_t part_bytes = 64 * 1024;
    std::string text;
    for (std::size_t at = 0; at < bytes.size(); at += part_bytes) {
        if (!decoder->append(text, std::string_view{bytes}.substr(at, part_bytes))) return invalid_utf16(name);
    }
    if (!decoder->is_complete()) return invalid_utf16(name);
    return text;
}

}  // namespace anel
