// Finds rounds by binary search, so lookups stay fast as the output grows.
//
// If index entries are damaged, a search may return too many messages, but never too few. The reader then reports an
// error when it reaches the damage.
//
// All functions can fail with `io_failed` if the index cannot be read.
#pragma once

#include <functional>

#include "common/reading/source.hpp"
#include "ring/ledger/durable_rounds.hpp"

namespace anel {

/// Returns the first round in [from, to] that satisfies `is_reached`, or `to` + 1 if none does. Once the predicate is
/// true for a round, it must be true for all later rounds. A damaged entry is treated like the next intact one.
/// @param rounds  a DurableRounds or a LedgerSnapshot
Result<Round> first_round_that(auto& rounds, Round from, Round to,
                               const std::function<bool(const IndexEntry&)>& is_reached) {
    for (Round end = to.next(); from < end;) {
        const Round middle{from.value + (end.value - from.value) / 2};
        const auto entry = ANEL_TRY(rounds.first_intact(middle, {end.value - 1}));
        if (!entry || is_reached(*entry)) end = middle;
        else from = entry->round.next();
    }
    return from;
}

/// Returns the sequence number of the last message before this round. The result may be too low if the index entry is
/// missing.
Result<Sequence> sequence_before(DurableRounds& rounds, Round round);

/// Returns the first and last message whose round falls within the search's time range, or nullopt if there are none.
Result<std::optional<SequenceRange>> find_by_time(DurableRounds& rounds, const Search& search);

}  // namespace anel
