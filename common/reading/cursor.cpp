#include "common/reading/cursor.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "common/text/lines.hpp"

namespace anel {
namespace {

constexpr std::size_t hash_digits = 16;

/// Avoids fmt::format(), which is noticeably slower when the feed formats a cursor for every message.
void append_hash(std::string& text, std::uint64_t hash) {
    if (hash == 0) return;
    text.append(hash_digits, '0');
    for (auto digit = text.rbegin(); hash != 0; hash /= 16) *digit++ = "0123456789abcdef"[hash % 16];
}

}  // namespace

std::string to_text(const Cursor& cursor) {
    std::string text;
    text.reserve(2 * hash_digits + 22);
    append_hash(text, cursor.ledger.value);
    text.append(":").append(fmt::format_int{cursor.sequence.value}.c_str()).append(":");
    append_hash(text, cursor.hash);
    return text;
}

RoundCursors::RoundCursors(LedgerId ledger, std::uint64_t hash) : text_{to_text({ledger, {}, hash})} {}

std::string_view RoundCursors::text_of(Sequence sequence) {
    const fmt::format_int digits{sequence.value};
    const auto begin = text_.find(':') + 1;
    return text_.replace(begin, text_.find(':', begin) - begin, digits.data(), digits.size());
}

std::optional<Cursor> parse_cursor(std::string_view text) {
    if (std::ranges::count(text, ':') != 2) return std::nullopt;
    const auto ledger = parse_hash(take_until(':', text));
    const auto sequence = parse_number<std::int64_t>(take_until(':', text));  // signed, so that next() cannot overflow
    const auto hash = parse_hash(text);
    if (!ledger || !sequence || *sequence < 0 || !hash) return std::nullopt;
    return Cursor{{*ledger}, {static_cast<std::uint64_t>(*sequence)}, *hash};
}

std::string hash_text(std::uint64_t hash) {
    std::string text;
    append_hash(text, hash);
    return text;
}

std::optional<std::uint64_t> parse_hash(std::string_view text) {
    if (text.empty()) return 0;
    std::uint64_t hash = 0;
    const char* end = text.data() + text.size();
    return text.size() == hash_digits && std::from_chars(text.data(), end, hash, 16).ptr == end ? std::optional{hash}
                                                                                                : std::nullopt;
}

}  // namespace anel
