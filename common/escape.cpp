#include "common/escape.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <optional>
#include <utility>

#include "common/base64.hpp"
#include "common/text_scan.hpp"

namespace anel {
namespace {

/// Returns the length in bytes of the first character, or 0 if it must be escaped. We escape invalid UTF-8, control
/// characters (C0, DEL and C1), the line and paragraph separators (U+2028 and U+2029), and the backslash.
std::size_t printable_length(std::string_view text) {
    const std::size_t length = utf8_length(text);
    const auto at = [&](std::size_t index) { return static_cast<unsigned char>(text[index]); };
    if (length == 1 && (at(0) < 0x20 || at(0) == 0x7f || at(0) == '\\')) return 0;
    if (length == 2 && at(0) == 0xc2 && at(1) < 0xa0) return 0;
    if (length == 3 && at(0) == 0xe2 && at(1) == 0x80 && (at(2) == 0xa8 || at(2) == 0xa9)) return 0;
    return length;
}

/// Quotes are escaped and unescaped in chunks of this size, using a stack buffer.
constexpr std::size_t quoted_part_bytes = 2048;

constexpr std::string_view hex = "0123456789abcdef";

/// Buffers small appends. Binary data produces a long series of short escapes, and appending each one separately would
/// slow down the thread that handles the token.
class Pieces {
public:
    explicit Pieces(std::string& text) : text_{text} {}
    Pieces(const Pieces&) = delete;
    Pieces& operator=(const Pieces&) = delete;
    ~Pieces() { flush(); }
    void add(std::string_view piece) {
        if (used_ + piece.size() > buffer_.size()) flush();
        for (const char character : piece) buffer_[used_++] = character;
    }
    void add_hex(unsigned byte) { add(std::array{'\\', 'x', hex[byte >> 4U], hex[byte & 0xfU]}); }
    /// Adds the JSON escape for a code point below U+10000.
    void add_code_point(unsigned point) {
        add(std::array{'\\', 'u', hex[point >> 12U], hex[point >> 8U & 0xfU], hex[point >> 4U & 0xfU],
                       hex[point & 0xfU]});
    }

private:
    template <std::size_t size>
    void add(const std::array<char, size>& piece) {
        if (used_ + size > buffer_.size()) flush();
        std::memcpy(buffer_.data() + used_, piece.data(), size);
        used_ += size;
    }
    void flush() { text_.append(buffer_.data(), std::exchange(used_, 0)); }

    std::string& text_;
    std::array<char, 256> buffer_;
    std::size_t used_ = 0;
};

/// Appends plain ASCII to a JSON string, where only the quotation mark needs an escape.
void append_json_plain(std::string& text, std::string_view plain) {
    std::array<char, 2 * quoted_part_bytes + TextScan::slack_bytes> buffer;
    while (plain.find('"') != plain.npos) {
        const auto part = plain.substr(0, quoted_part_bytes);
        text += std::string_view{buffer.data(), text_scan().escape_quotes(part, buffer.data())};
        plain.remove_prefix(part.size());
    }
    text.append(plain);
}

/// Encodes the first character of `raw` for JSON. The character must not satisfy is_plain().
/// @return the number of bytes consumed, or 0 if the input is not valid UTF-8.
std::size_t add_json_special(Pieces& pieces, std::string_view raw) {
    const auto at = [&](std::size_t index) { return static_cast<unsigned>(static_cast<unsigned char>(raw[index])); };
    if (const std::size_t length = printable_length(raw); length > 0) {
        pieces.add(raw.substr(0, length));
        return length;
    }
    if (at(0) == '\\') {
        pieces.add(R"(\\)");
        return 1;
    }
    // Escape an unprintable character. All such characters are below U+FFFF.
    switch (const std::size_t length = utf8_length(raw)) {
        case 1: pieces.add_code_point(at(0)); return length;
        case 2: pieces.add_code_point((at(0) & 0x1fU) << 6U | (at(1) & 0x3fU)); return length;
        case 3: pieces.add_code_point((at(0) & 0x0fU) << 12U | (at(1) & 0x3fU) << 6U | (at(2) & 0x3fU)); return length;
        default: return 0;
    }
}

/// Like add_json_special(), for the classic format.
std::size_t add_special(Pieces& pieces, std::string_view raw) {
    const auto byte = static_cast<unsigned char>(raw.front());
    if (const std::size_t length = byte < 0x80 ? 0 : printable_length(raw); length > 0) {
        pieces.add(raw.substr(0, length));
        return length;
    }
    switch (byte) {
        case '\n': pieces.add(R"(\n)"); break;
        case '\r': pieces.add(R"(\r)"); break;
        case '\t': pieces.add(R"(\t)"); break;
        case '\\': pieces.add(R"(\\)"); break;
        default: pieces.add_hex(byte);
    }
    return 1;
}

/// The slow path, which escapes one character at a time. It returns to the fast path after eight consecutive plain
/// characters.
void append_mixed(std::string& text, std::string_view& payload) {
    constexpr int plain_again = 8;
    Pieces pieces{text};
    for (int streak = 0; !payload.empty() && streak < plain_again;) {
        if (is_plain(payload.front())) {
            pieces.add(payload.substr(0, 1));
            payload.remove_prefix(1);
            ++streak;
        } else {
            payload.remove_prefix(add_special(pieces, payload));
            streak = 0;
        }
    }
}

/// Appends the contents of a JSON string. Returns false, leaving partial output, if `raw` is not valid UTF-8.
bool append_json_text(std::string& text, std::string_view raw) {
    while (!raw.empty()) {
        const std::size_t plain = plain_length(raw);
        append_json_plain(text, raw.substr(0, plain));
        raw.remove_prefix(plain);
        // Encode special characters one at a time. Leave plain ASCII to append_json_plain(), which escapes quotation
        // marks.
        Pieces pieces{text};
        while (!raw.empty() && !is_plain(raw.front())) {
            const std::size_t length = add_json_special(pieces, raw);
            if (length == 0) return false;
            raw.remove_prefix(length);
        }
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
    const auto tail = [&](std::size_t index) { return (at(index) & 0xc0U) == 0x80U; };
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
    while (!payload.empty()) {
        const std::size_t plain = plain_length(payload);
        text.append(payload.substr(0, plain));
        payload.remove_prefix(plain);
        if (!payload.empty()) append_mixed(text, payload);
    }
}

void append_json_member(std::string& text, std::string_view key, std::string_view raw) {
    text += '"';
    text += key;
    const auto after_key = text.size();
    text += R"(":")";
    if (!append_json_text(text, raw)) {
        text.resize(after_key);
        text += R"(_base64":")";
        append_base64(text, raw);
    }
    text += '"';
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

}  // namespace anel
