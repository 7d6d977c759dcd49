#include "common/reading/cursor.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "common/lines.hpp"

namespace anel {

std::string to_text(const Cursor& cursor) {
    return fmt::format("{}:{}:{}", hash_text(cursor.ledger.value), cursor.sequence.value, hash_text(cursor.hash));
}

std::optional<Cursor> parse_cursor(std::string_view text) {
    if (std::ranges::count(text, ':') != 2) return std::nullopt;
    const auto ledger = parse_hash(take_until(':', text));
    const auto sequence = parse_number<std::int64_t>(take_until(':', text));  // signed, so that next() cannot overflow
    const auto hash = parse_hash(text);
    if (!ledger || !sequence || *sequence < 0 || !hash) return std::nullopt;
    return Cursor{{*ledger}, {static_cast<std::uint64_t>(*sequence)}, *hash};
}

std::string hash_text(std::uint64_t hash) { return hash == 0 ? std::string{} : fmt::format("{:016x}", hash); }

std::optional<std::uint64_t> parse_hash(std::string_view text) {
    if (text.empty()) return 0;
    std::uint64_t hash = 0;
    const char* end = text.data() + text.size();
    return text.size() == 16 && std::from_chars(text.data(), end, hash, 16).ptr == end ? std::optional{hash}
                                                                                       : std::nullopt;
}

}  // namespace anel
