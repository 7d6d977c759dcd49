#include "common/text/json/json_scanner.hpp"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>
#include <limits>
#include <string>

#include "common/text/escape.hpp"

namespace anel {
namespace {

/// Returns the number of bytes before the first control character, quotation mark or backslash. It tests eight bytes at
/// a time (Hacker's Delight, section 6-1).
inline std::size_t literal_length(std::string_view text) {
    static_assert(std::endian::native == std::endian::little);
    constexpr std::uint64_t each = 0x0101010101010101;
    std::size_t length = 0;
    for (std::uint64_t chunk = 0; length + sizeof chunk <= text.size(); length += sizeof chunk) {
        std::memcpy(&chunk, text.data() + length, sizeof chunk);
        const auto borrows = (chunk - each * ' ') | ((chunk ^ each * '"') - each) | ((chunk ^ each * '\\') - each);
        if (const auto found = borrows & ~chunk & each * 0x80)
            return length + static_cast<std::size_t>(std::countr_zero(found)) / 8;
    }
    const auto is_literal = [](unsigned char byte) { return byte >= ' ' && byte != '"' && byte != '\\'; };
    while (length < text.size() && is_literal(static_cast<unsigned char>(text[length]))) ++length;
    return length;
}

bool is_high_surrogate(unsigned unit) { return unit >= 0xd800 && unit < 0xdc00; }
bool is_low_surrogate(unsigned unit) { return unit >= 0xdc00 && unit < 0xe000; }

}  // namespace

inline bool JsonScanner::take(char byte) {
    if (!text_.starts_with(byte)) return false;
    text_.remove_prefix(1);
    return true;
}

inline bool JsonScanner::take(std::string_view literal) {
    if (!text_.starts_with(literal)) return false;
    text_.remove_prefix(literal.size());
    return true;
}

inline bool JsonScanner::take_one_of(std::string_view bytes) {
    if (text_.empty() || std::ranges::find(bytes, text_.front()) == bytes.end()) return false;
    text_.remove_prefix(1);
    return true;
}

bool JsonScanner::take_while(const auto& fits) {
    const auto size = static_cast<std::size_t>(std::ranges::find_if_not(text_, fits) - text_.begin());
    text_.remove_prefix(size);
    return size > 0;
}

inline void JsonScanner::skip_whitespace() {
    if (text_.empty() || text_.front() > ' ') return;
    take_while([](char byte) { return byte == ' ' || byte == '\t' || byte == '\n' || byte == '\r'; });
}

bool JsonScanner::take_mark(char mark) {
    skip_whitespace();
    return take(mark);
}

bool JsonScanner::is_at_end() {
    skip_whitespace();
    return text_.empty();
}

bool JsonScanner::take_digits() {
    return take_while([](char byte) { return byte >= '0' && byte <= '9'; });
}

bool JsonScanner::take_number() {
    constexpr std::size_t digits_max = std::numeric_limits<double>::max_exponent10;
    take('-');
    const auto begin = offset();
    if (rules_.is_lenient && (take("NaN") || take("Infinity"))) return true;
    if (!take('0') && !take_digits()) return false;
    if (take('.') && !take_digits()) return false;
    const auto length = offset() - begin;
    std::size_t exponent = 0;
    if (take_one_of("eE")) {
        take_one_of("+-");
        const auto rest = text_;
        if (!take_digits()) return false;
        for (const char digit : rest.substr(0, rest.size() - text_.size()))
            exponent = std::min(10 * exponent + static_cast<std::size_t>(digit - '0'), digits_max);
    }
    return !rules_.is_cautious || length + exponent <= digits_max;
}

/// Consumes nothing unless a whole escape of a low surrogate follows.
bool JsonScanner::take_low_surrogate() {
    const auto before = text_;
    if (take("\\u") && is_low_surrogate(take_hex(text_, 4).value_or(0))) return true;
    text_ = before;
    return false;
}

/// Call this after consuming the backslash.
bool JsonScanner::take_escape() {
    if (take_one_of(R"("\/bfnrt)")) return true;
    const auto unit = take('u') ? take_hex(text_, 4) : std::nullopt;
    if (!unit) return false;
    const bool is_unpaired = is_high_surrogate(*unit) ? !take_low_surrogate() : is_low_surrogate(*unit);
    if (!rules_.is_cautious) return !is_unpaired || rules_.is_lenient;
    if (is_unpaired || *unit == 0) {
        if (sanitized_.empty()) sanitized_ = all_;
        sanitized_.replace(offset() - 4, 4, "fffd");
    }
    return true;
}

inline bool JsonScanner::take_string() {
    if (!take('"')) return false;
    while (true) {
        text_.remove_prefix(literal_length(text_));
        if (take('"')) return true;
        if (take('\\')) {
            if (!take_escape()) return false;
        } else {
            if (!rules_.is_lenient || text_.empty() || text_.front() == '\n') return false;
            text_.remove_prefix(1);
        }
    }
}

std::optional<std::string_view> JsonScanner::take_key() {
    skip_whitespace();
    const auto begin = offset();
    if (!take_string()) return std::nullopt;
    const auto name = all_.substr(begin + 1, offset() - begin - 2);
    return take_mark(':') ? std::optional{name} : std::nullopt;
}

inline bool JsonScanner::take_scalar() {
    if (text_.starts_with('"')) return take_string();
    return take("true") || take("false") || take("null") || take_number();
}

/// Uses a loop instead of recursion, because the sender controls the nesting depth.
[[gnu::flatten]] bool JsonScanner::take_nested() {
    std::string unclosed;  // a stack of expected closing brackets
    do {
        if (unclosed.ends_with('}') && !take_key()) return false;
        skip_whitespace();
        const char closing = take('{') ? '}' : take('[') ? ']' : '\0';
        if (closing == '\0' ? !take_scalar() : std::ssize(unclosed) >= rules_.depth_max) return false;
        if (closing != '\0' && !take_mark(closing)) {
            unclosed += closing;
            continue;
        }
        for (; !unclosed.empty() && !take_mark(','); unclosed.pop_back()) {
            if (!take_mark(unclosed.back())) return false;
        }
    } while (!unclosed.empty());
    return true;
}

std::optional<std::string_view> JsonScanner::take_value() {
    skip_whitespace();
    const auto begin = offset();
    if (!take_nested()) return std::nullopt;
    return all_.substr(begin, offset() - begin);
}

}  // namespace anel
