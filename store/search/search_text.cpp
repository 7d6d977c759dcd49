#include "store/search/search_text.hpp"

#include <langinfo.h>

#include <array>
#include <clocale>
#include <cwctype>
#include <format>

#include "common/text/escape.hpp"
#include "common/text/text_scan.hpp"
#include "store/search/word_index.hpp"

namespace anel {
namespace {

/// @param character  a valid multibyte UTF-8 character
std::wint_t code_point_of(std::string_view character) {
    std::wint_t point = static_cast<unsigned char>(character.front()) & 0x7fU >> character.size();
    for (const char byte : character.substr(1)) point = point << 6U | (static_cast<unsigned char>(byte) & 0x3fU);
    return point;
}

/// Returns null if the locale is not installed, or does not use UTF-8.
locale_t utf8_locale(const char* name) {
    const locale_t locale = ::newlocale(LC_CTYPE_MASK, name, nullptr);
    if (locale == nullptr || std::string_view{::nl_langinfo_l(CODESET, locale)} == "UTF-8") return locale;
    ::freelocale(locale);
    return nullptr;
}

locale_t users_locale() {
    static const locale_t locale = utf8_locale("");
    return locale;
}

locale_t unicode_locale() {
    static const locale_t locale = utf8_locale("C.UTF-8");
    return locale;
}

std::wint_t folded_point(std::wint_t point, locale_t unicode) {
    return ::towlower_l(::towupper_l(point, unicode), unicode);
}

/// @param character  a valid multibyte UTF-8 character
bool is_foreign_letter(std::string_view character) {
    const locale_t locale = users_locale() != nullptr ? users_locale() : unicode_locale();
    return locale != nullptr && ::iswalnum_l(code_point_of(character), locale) != 0;
}

/// @param nearest  returns the `size` bytes adjacent to one side of the match
bool is_word_next(std::size_t bytes_available, Letters letters, const auto& nearest) {
    for (std::size_t size = 1; size <= std::min<std::size_t>(bytes_available, 4); ++size) {
        const std::string_view character = nearest(size);
        if (!is_utf8(character)) continue;
        return size == 1 ? is_word_byte(character.front())
                         : letters == Letters::unicode && is_foreign_letter(character);
    }
    return false;
}

/// Consumes one JSON escape from the start of `text`, and returns its UTF-16 code unit.
std::optional<unsigned> take_json_escape(std::string_view& text) {
    if (text.size() < 2 || text[0] != '\\') return std::nullopt;
    const char kind = text[1];
    text.remove_prefix(2);
    if (kind == 'u') return take_hex(text, 4);
    const auto index = std::string_view{R"("\/bfnrt)"}.find(kind);
    if (index == text.npos) return std::nullopt;
    return "\"\\/\b\f\n\r\t"[index];
}

/// Consumes one escaped character, which may be a surrogate pair. Leaves `text` unchanged on failure.
std::optional<unsigned> take_escaped_character(std::string_view& text) {
    auto rest = text;
    auto point = take_json_escape(rest);
    if (point && *point >= 0xd800 && *point < 0xe000) {
        const unsigned low = take_json_escape(rest).value_or(0);
        if (*point >= 0xdc00 || low < 0xdc00 || low >= 0xe000) return std::nullopt;
        point = 0x10000 + ((*point - 0xd800) << 10U) + (low - 0xdc00);
    }
    if (point) text = rest;
    return point;
}

}  // namespace

std::optional<std::string> without_json_escapes(std::string_view payload, std::vector<std::size_t>* origins) {
    auto verbatim = payload.find('\\', payload.find('"'));
    if (verbatim == payload.npos) return std::nullopt;
    std::string text;
    text.reserve(payload.size());
    for (auto rest = payload; !rest.empty(); verbatim = std::min(rest.find('\\'), rest.size())) {
        auto origin = payload.size() - rest.size();
        if (const auto point = verbatim == 0 ? take_escaped_character(rest) : std::nullopt) {
            append_utf8(text, *point);
            if (origins != nullptr) origins->resize(text.size(), origin);
            continue;
        }
        const auto part = rest.substr(0, std::max<std::size_t>(verbatim, 1));
        text += part;
        rest.remove_prefix(part.size());
        while (origins != nullptr && origins->size() < text.size()) origins->push_back(origin++);
    }
    if (origins != nullptr) origins->push_back(payload.size());
    return text;
}

void append_json_decoded(std::string& text, std::string_view contents) {
    for (auto at = contents.find('\\'); at != contents.npos; at = contents.find('\\')) {
        text += contents.substr(0, at);
        contents.remove_prefix(at);
        const auto point = take_escaped_character(contents);
        append_utf8(text, point ? *point : take_json_escape(contents).value());
    }
    text += contents;
}

std::string fold_case(std::string_view text) {
    const locale_t unicode = unicode_locale();
    auto folded = ascii_lower(text);
    for (std::size_t at = 0; unicode != nullptr && at < text.size(); ++at) {
        at += plain_length(text.substr(at));
        const auto size = utf8_length(text.substr(at));
        if (size < 2) continue;
        std::string letter;
        append_utf8(letter, folded_point(code_point_of(text.substr(at, size)), unicode));
        if (letter.size() == size) letter.copy(folded.data() + at, size);
        at += size - 1;
    }
    return folded;
}

std::vector<std::string> case_variants(std::string_view character) {
    // fold_case() keeps a character's length, and no plane after the first two has letters with case.
    constexpr std::array<std::wint_t, 4> first_of_length{0x80, 0x800, 0x10000, 0x20000};
    const locale_t unicode = unicode_locale();
    std::vector<std::string> variants{fold_case(character)};
    const std::wint_t wanted = code_point_of(variants.front());
    const std::wint_t end = unicode != nullptr ? first_of_length.at(character.size() - 1) : 0;
    for (auto point = first_of_length.at(character.size() - 2); point < end; ++point) {
        if (point != wanted && folded_point(point, unicode) == wanted) append_utf8(variants.emplace_back(), point);
    }
    return variants;
}

std::string first_json_escape(std::string_view character) {
    const std::wint_t point = code_point_of(character);
    return std::format("\\u{:04x}", point < 0x10000 ? point : 0xd800 + ((point - 0x10000) >> 10U));
}

bool has_utf8_locale() { return users_locale() != nullptr; }

bool knows_unicode() { return unicode_locale() != nullptr; }

bool is_whole_word(std::string_view text, std::size_t begin, std::size_t end, Letters letters) {
    return !is_word_next(begin, letters, [&](std::size_t size) { return text.substr(begin - size, size); }) &&
           !is_word_next(text.size() - end, letters, [&](std::size_t size) { return text.substr(end, size); });
}

}  // namespace anel
