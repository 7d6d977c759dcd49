#include "common/text/escape.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstring>
#include <optional>
#include <utility>

#include "common/text/base64.hpp"
#include "common/text/length_before.hpp"
#include "common/text/text_scan.hpp"

namespace anel {
namespace {

/// Quotes are escaped and unescaped in chunks of this size, using a stack buffer.
constexpr std::size_t quoted_part_bytes = 2048;

/// Removes and returns the text before the first character that must be escaped.
/// @param keeps_backslashes  whether they need no escape
[[gnu::flatten]] std::string_view take_printable(std::string_view& text, bool keeps_backslashes) {
    const auto whole = text;
    const std::uint8_t stop = keeps_backslashes ? 0 : '\\';
    const auto is_special = [stop](auto byte) { return (byte < ' ') | (byte > '~') | (byte == stop); };
    while (!text.empty()) {
        const bool is_ascii = static_cast<unsigned char>(text.front()) < 0x80;
        const std::size_t length = is_ascii ? length_before(text, is_special) : printable_length(text);
        if (length == 0) break;
        text.remove_prefix(length);
    }
    return whole.substr(0, whole.size() - text.size());
}

/// The text that stands for one character in the output.
struct Spelling {
    std::array<char, 6> text{};
    unsigned char size = 0;
};
using Spellings = std::array<Spelling, 256>;

/// Returns an escape such as `\n`, followed by `digits` hexadecimal digits of `number`.
constexpr Spelling escape(char kind, unsigned number = 0, unsigned digits = 0) {
    Spelling result{{'\\', kind}, 2};
    while (digits-- > 0) result.text[result.size++] = "0123456789abcdef"[number >> (4 * digits) & 0xfU];
    return result;
}

/// Returns how a format writes each byte. The `named` bytes have short escapes, and other special ones are numbered.
constexpr Spellings spellings_of(char kind, unsigned digits, std::initializer_list<std::pair<char, char>> named) {
    Spellings all;
    for (unsigned byte = 0; byte < all.size(); ++byte) {
        const auto character = static_cast<char>(byte);
        all[byte] = is_plain(character) ? Spelling{{character}, 1} : escape(kind, byte, digits);
    }
    for (const auto& [byte, name] : named) all[static_cast<unsigned char>(byte)] = escape(name);
    return all;
}
constexpr auto classic_spellings = spellings_of('x', 2, {{'\n', 'n'}, {'\r', 'r'}, {'\t', 't'}, {'\\', '\\'}});
constexpr auto printable_spellings = [] {
    auto all = classic_spellings;
    all['\\'] = {{'\\'}, 1};
    return all;
}();
constexpr auto json_spellings = spellings_of('u', 4, {{'"', '"'}, {'\\', '\\'}});
/// For text that is JSON already. Its backslashes begin escapes, and its line breaks and tabs are between tokens.
constexpr auto one_line_spellings = [] {
    auto all = spellings_of('u', 4, {});
    all['\n'] = all['\r'] = all['\t'] = all[' '];
    all['\\'] = {{'\\'}, 1};
    return all;
}();

constexpr bool keeps_backslashes(const Spellings& spellings) { return spellings['\\'].size == 1; }

/// Moves a few bytes from `raw` to `text`, and stops early at a printable character that is not ASCII. Binary data needs
/// millions of escapes, and appending them one by one could exceed the token timeout.
void append_classic_bytes(std::string& text, std::string_view& raw, const Spellings& spellings) {
    std::array<char, 64> buffer;
    std::size_t used = 0;
    for (; !raw.empty() && used + sizeof(Spelling) <= buffer.size(); raw.remove_prefix(1)) {
        const auto byte = static_cast<unsigned char>(raw.front());
        if (byte >= 0xc2 && printable_length(raw) > 0) break;
        std::memcpy(&buffer[used], &spellings[byte], sizeof(Spelling));
        used += spellings[byte].size;
    }
    text.append(buffer.data(), used);
}

void append_classic_text(std::string& text, std::string_view raw, const Spellings& spellings) {
    while (!raw.empty()) {
        text += take_printable(raw, keeps_backslashes(spellings));
        if (!raw.empty()) append_classic_bytes(text, raw, spellings);
    }
}

/// Like append_classic_bytes(), but for JSON, which escapes whole characters. Returns how many bytes of `raw` it has
/// appended, or 0 if they are not valid UTF-8.
[[gnu::flatten]] std::size_t append_json_characters(std::string& text, std::string_view raw,
                                                    const Spellings& spellings) {
    static constexpr std::array separators{escape('u', 0x2028, 4), escape('u', 0x2029, 4)};
    std::array<char, 128> buffer;
    std::size_t used = 0;
    auto rest = raw;
    while (!rest.empty() && used + sizeof(Spelling) <= buffer.size()) {
        const std::size_t length = utf8_length(rest);
        if (length == 0) return 0;
        if (length > 1 && printable_length(rest) > 0) {
            for (const char byte : rest.substr(0, length)) buffer[used++] = byte;
        } else {
            // A control character's code point equals its last byte. Only U+2028 and U+2029 have three bytes.
            const unsigned last = static_cast<unsigned char>(rest[length - 1]);
            const auto& spelling = length < 3 ? spellings[last] : separators[last & 1U];
            std::memcpy(&buffer[used], &spelling, sizeof spelling);
            used += spelling.size;
        }
        rest.remove_prefix(length);
    }
    text.append(buffer.data(), used);
    return raw.size() - rest.size();
}

/// Appends printable text to a JSON string, where only the quotation mark needs an escape.
void append_json_plain(std::string& text, std::string_view plain) {
    std::array<char, 2 * quoted_part_bytes + TextScan::slack_bytes> buffer;
    while (plain.find('"') != plain.npos) {
        const auto part = plain.substr(0, quoted_part_bytes);
        text += std::string_view{buffer.data(), text_scan().escape_quotes(part, buffer.data())};
        plain.remove_prefix(part.size());
    }
    text.append(plain);
}

/// Appends text with JSON's escapes. Returns false, leaving partial output, if `raw` is not valid UTF-8.
bool append_json_text(std::string& text, std::string_view raw, const Spellings& spellings, auto append_plain) {
    while (!raw.empty()) {
        append_plain(text, take_printable(raw, keeps_backslashes(spellings)));
        if (raw.empty()) break;
        const std::size_t length = append_json_characters(text, raw, spellings);
        if (length == 0) return false;
        raw.remove_prefix(length);
    }
    return true;
}

/// Appends a prefix of `text`, replacing each `\"` with `"`, and stops at any other escape.
/// @return the number of bytes consumed
std::size_t append_unquoted(std::string& raw, std::string_view text) {
    std::array<char, quoted_part_bytes + TextScan::slack_bytes> buffer;
    auto rest = text.substr(0, quoted_part_bytes);
    raw += std::string_view{buffer.data(), text_scan().unescape_quotes(rest, buffer.data())};
    return static_cast<std::size_t>(rest.data() - text.data());
}

}  // namespace

std::size_t utf8_length(std::string_view text) {
    const auto at = [&](std::size_t index) -> unsigned {
        return index < text.size() ? static_cast<unsigned char>(text[index]) : 0U;
    };
    const auto tail = [&](std::size_t index) { return index < text.size() && continues_character(text[index]); };
    const unsigned lead = at(0);
    if (lead < 0x80) return text.empty() ? 0 : 1;
    if (lead < 0xc2) return 0;
    if (lead < 0xe0) return tail(1) ? 2 : 0;
    if (lead < 0xf0) {
        if (!tail(1) || !tail(2)) return 0;
        if (lead == 0xe0 && at(1) < 0xa0) return 0;
        if (lead == 0xed && at(1) > 0x9f) return 0;
        return 3;
    }
    if (lead < 0xf5) {
        if (!tail(1) || !tail(2) || !tail(3)) return 0;
        if (lead == 0xf0 && at(1) < 0x90) return 0;
        if (lead == 0xf4 && at(1) > 0x8f) return 0;
        return 4;
    }
    return 0;
}

std::size_t printable_length(std::string_view text) {
    const std::size_t length = utf8_length(text);
    const auto at = [&](std::size_t index) { return static_cast<unsigned char>(text[index]); };
    if (length == 1 && (at(0) < 0x20 || at(0) == 0x7f || at(0) == '\\')) return 0;
    if (length == 2 && at(0) == 0xc2 && at(1) < 0xa0) return 0;
    if (length == 3 && at(0) == 0xe2 && at(1) == 0x80 && (at(2) == 0xa8 || at(2) == 0xa9)) return 0;
    return length;
}

std::optional<unsigned> take_hex(std::string_view& text, std::size_t digits) {
    unsigned number = 0;
    if (text.size() < digits) return std::nullopt;
    if (std::from_chars(text.data(), text.data() + digits, number, 16).ptr != text.data() + digits) return std::nullopt;
    text.remove_prefix(digits);
    return number;
}

void append_utf8(std::string& text, unsigned code_point) {
    constexpr std::array lead{0U, 0xc0U, 0xe0U, 0xf0U};
    unsigned tails = code_point < 0x80 ? 0 : code_point < 0x800 ? 1 : code_point < 0x10000 ? 2 : 3;
    text += static_cast<char>(lead[tails] | code_point >> (6 * tails));
    while (tails-- > 0) text += static_cast<char>(0x80U | (code_point >> (6 * tails) & 0x3fU));
}

bool is_utf8(std::string_view text) {
    while (!text.empty()) {
        const std::size_t plain = plain_length(text);
        if (plain == text.size()) return true;
        const std::size_t length = utf8_length(text.substr(plain));
        if (length == 0) return false;
        text.remove_prefix(plain + length);
    }
    return true;
}

void append_escaped(std::string& text, std::string_view payload) {
    append_classic_text(text, payload, classic_spellings);
}

void append_printable(std::string& text, std::string_view raw) { append_classic_text(text, raw, printable_spellings); }

void append_json_member(std::string& text, std::string_view key, std::string_view raw) {
    text += '"';
    text += key;
    const auto after_key = text.size();
    text += R"(":")";
    if (!append_json_text(text, raw, json_spellings, append_json_plain)) {
        text.resize(after_key);
        text += R"(_base64":")";
        append_base64(text, raw);
    }
    text += '"';
}

bool append_json_on_one_line(std::string& text, std::string_view json) {
    return append_json_text(text, json, one_line_spellings, [](std::string& to, std::string_view part) { to += part; });
}

bool append_unescaped(std::string& raw, std::string_view text) {
    for (auto at = text.find('\\'); at != std::string_view::npos; at = text.find('\\')) {
        raw.append(text.substr(0, at));
        if (at + 1 == text.size()) return false;
        const char kind = text[at + 1];
        text.remove_prefix(kind == '"' ? at : at + 2);
        switch (kind) {
            case 'n': raw += '\n'; break;
            case 'r': raw += '\r'; break;
            case 't': raw += '\t'; break;
            case '\\': raw += kind; break;
            case '"': text.remove_prefix(append_unquoted(raw, text)); break;
            case 'x':
            case 'u': {
                const auto number = take_hex(text, kind == 'x' ? 2 : 4);
                if (!number) return false;
                if (kind == 'x') raw += static_cast<char>(*number);
                else append_utf8(raw, *number);
                break;
            }
            default: return false;
        }
    }
    raw.append(text);
    return true;
}

std::string shell_word(std::string_view text) {
    const auto is_plain = [](unsigned char letter) {
        return std::isalnum(letter) != 0 ||
               std::string_view{"%+,-./:=@_"}.find(static_cast<char>(letter)) != std::string_view::npos;
    };
    if (!text.empty() && std::ranges::all_of(text, is_plain)) return std::string{text};
    std::string word = "'";
    for (const char letter : text) word += letter == '\'' ? R"('\'')" : std::string{letter};
    return word + "'";
}

}  // namespace anel
