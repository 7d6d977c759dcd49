// The ledger position that a reader or client sends when it resumes (docs/internals/design.md, promise S7).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "anel/ids.hpp"

namespace anel {

/// The position after a message. The hash detects whether the ledger's history has changed.
///
/// For example, a reader has read up to sequence 50. Then a snapshot that ends at 30 is restored, and clients write new
/// messages 31 to 60. The ledger id is unchanged and sequence 50 exists, but its round now has a different hash.
struct Cursor {
    LedgerId ledger{};       ///< 0 matches any ledger
    Sequence sequence{};     ///< the last message before this position, or 0 at the start
    std::uint64_t hash = 0;  ///< the chained hash of that message's round; 0 matches any hash
    friend bool operator==(const Cursor&, const Cursor&) = default;
};
/// Formats a hash as 16 hexadecimal digits, or as an empty string if it is 0.
[[nodiscard]] std::string hash_text(std::uint64_t hash);
[[nodiscard]] std::optional<std::uint64_t> parse_hash(std::string_view text);
/// Formats a cursor as `ledger:sequence:hash`. The sequence is decimal, and the other fields use hash_text().
[[nodiscard]] std::string to_text(const Cursor& cursor);
[[nodiscard]] std::optional<Cursor> parse_cursor(std::string_view text);

/// Returns true if two ledgers have a common ancestor. When `anel repair --adopt` creates a ledger, it copies the upper
/// 32 bits of the old ledger's id, so we compare those bits.
///
/// For example, a backup of ledger A is restored twice, creating ledgers B and C. Although C has no record of B, a
/// client of B can still distinguish C from an unrelated ring at the same address.
[[nodiscard]] constexpr bool are_related(LedgerId one, LedgerId other) { return (one.value ^ other.value) >> 32U == 0; }
/// Returns a new id that is related to `parent`.
[[nodiscard]] constexpr LedgerId descendant_of(LedgerId parent, std::uint64_t random) {
    return {parent.value ^ (random % UINT32_MAX + 1)};
}

/// Formats the cursors of one round's messages, which is much cheaper than calling to_text() for each.
class RoundCursors {
public:
    RoundCursors(LedgerId ledger, std::uint64_t hash);
    /// The result is valid until the next call.
    [[nodiscard]] std::string_view text_of(Sequence sequence);

private:
    std::string text_;
};

}  // namespace anel
