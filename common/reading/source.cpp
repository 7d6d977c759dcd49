#include "common/reading/source.hpp"

#include <fmt/format.h>

#include <array>

#include "common/lines.hpp"

namespace anel {
namespace {

/// In the order of ReadFault.
constexpr std::array<std::string_view, 10> fault_names{
    "malformed", "other_ledger", "other_history", "removed",          "damaged",
    "no_ledger", "unreadable",   "unreachable",   "too_many_readers", "shutting_down"};
static_assert(fault_names.size() == static_cast<std::size_t>(ReadFault::shutting_down) + 1);

}  // namespace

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

std::string_view name_of(ReadFault fault) { return fault_names.at(static_cast<std::size_t>(fault)); }

std::optional<ReadFault> read_fault_named(std::string_view name) {
    const auto* found = std::ranges::find(fault_names, name);
    if (found == fault_names.end()) return std::nullopt;
    return static_cast<ReadFault>(found - fault_names.begin());
}

std::string sequences_text(Sequence first, Sequence last) {
    return first == last ? fmt::format("sequence {}", first.value)
                         : fmt::format("sequences {} to {}", first.value, last.value);
}

ReadError not_messages(const RoundText& round) {
    return {ReadFault::damaged,
            fmt::format("{} cannot be read: the text of round {} is not what a ring writes",
                        sequences_text(round.first, round.last()), round.round.value),
            round.last().next()};
}

}  // namespace anel
