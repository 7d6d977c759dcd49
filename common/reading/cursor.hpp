// What a reader or a client last knew of a ledger, and sends when it continues (docs/DESIGN.md, promise S7).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "anel/ids.hpp"

namespace anel {

/// The position after a message, in one history of one ledger.
///
/// For example, a reader has read up to sequence 50. Then a snapshot that ends with 30 is restored, and clients write
/// 31 to 60 anew. The ledger's name is the same, and so is the number 50. But its round has another hash now.
struct Cursor {
    LedgerId ledger{};       ///< 0: any
    Sequence sequence{};     ///< of the last message before this position; 0: none
    std::uint64_t hash = 0;  ///< of the round of that message, and by that of all earlier rounds; 0: any
    friend bool operator==(const Cursor&, const Cursor&) = default;
};
/// 16 hexadecimal digits, or none for 0.
[[nodiscard]] std::string hash_text(std::uint64_t hash);
[[nodiscard]] std::optional<std::uint64_t> parse_hash(std::string_view text);
/// `ledger:sequence:hash`. The sequence is decimal, and the others are as hash_text() writes them.
[[nodiscard]] std::string to_text(const Cursor& cursor);
[[nodiscard]] std::optional<Cursor> parse_cursor(std::string_view text);

/// Whether two ledgers go back to the same first one. `anel repair --adopt` keeps the upper half of the id.
///
/// For example, Monday's backup of ledger A is adopted as B, and a day later once more as C. C has never heard of B.
/// A client of B can still tell that C is its ring, and not a stranger that has taken the address.
[[nodiscard]] constexpr bool are_related(LedgerId one, LedgerId other) { return (one.value ^ other.value) >> 32U == 0; }
/// An id that is related to `parent`, and is not the same.
[[nodiscard]] constexpr LedgerId descendant_of(LedgerId parent, std::uint64_t random) {
    return {parent.value ^ (random % UINT32_MAX + 1)};
}

}  // namespace anel
