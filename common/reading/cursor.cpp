#include "common/reading/cursor.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "common/text/concat.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

constexpr std::size_t hash_digits = 16;

void append_hash(std::string& text, std::uint64_t hash) {
    if (hash != 0) append_hex(text, hash);
}

}  // namespace

std::string to_text(const Cursor& cursor) {
    std::string text;
    text.reserve(2 * hash_digits + 22);
    append_hash(text, cursor.ledger.value);
    append_parts(text, ":", cursor.sequence.value, ":");
    append_hash(text, cursor.hash);
    return text;
}

RoundCursors::RoundCursors(LedgerId ledger, std::uint64_t hash) : text_{to_text({ledger, {}, hash})} {}

std::string_view RoundCursors::text_of(Sequence sequence) {
    std::array<char, 20> digits;
    const char* end = std::to_chars(digits.begin(), digits.end(), sequence.value).ptr;
    const auto begin = text_.find(':') + 1;
    return text_.replace(begin, text_.find(':', begin) - begin, std::string_view{digits.data(), end});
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
