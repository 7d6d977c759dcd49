#include "common/reading/source.hpp"

#include <algorithm>
#include <array>
#include <format>

namespace anel {
namespace {

/// The order must match ReadFault.
constexpr std::array<std::string_view, 12> fault_names{
    "malformed", "other_ledger", "other_history", "name_refused", "needs_key",        "removed",
    "damaged",   "no_ledger",    "unreadable",    "unreachable",  "too_many_readers", "shutting_down"};
static_assert(fault_names.size() == static_cast<std::size_t>(ReadFault::shutting_down) + 1);

}  // namespace

std::string_view name_of(ReadFault fault) { return fault_names.at(static_cast<std::size_t>(fault)); }

std::optional<ReadFault> read_fault_named(std::string_view name) {
    const auto* found = std::ranges::find(fault_names, name);
    if (found == fault_names.end()) return std::nullopt;
    return static_cast<ReadFault>(found - fault_names.begin());
}

std::string sequences_text(Sequence first, Sequence last) {
    return first == last ? std::format("sequence {}", first.value)
                         : std::format("sequences {} to {}", first.value, last.value);
}

ReadError not_messages(const RoundText& round) {
    return {ReadFault::damaged,
            std::format("{} cannot be read: the text of round {} is corrupt", sequences_text(round.first, round.last()),
                        round.round.value),
            round.last().next()};
}

}  // namespace anel
