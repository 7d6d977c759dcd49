// Merges the results of consecutive rounds, so that the token stays small no matter how long one node holds it.
//
// For example, "tea" writes message 4 in round 7 and message 5 in round 9, and "milk" writes message 2 in round 8. The
// merged result states that after round 9, "milk" is at 2 and "tea" is at 5. Changes contain absolute state rather than
// deltas, so a member can apply this result at round 6, 7 or 8. Runs are concatenated, so the change for "tea" includes
// the ledger sequences of both messages.
#pragma once

#include "ring/core/ledger.hpp"

namespace anel {

/// Estimates a result's encoded size as its number of runs, counting at least one per change.
[[nodiscard]] std::size_t weight_of(const RoundResult& result);

/// Extends `result` to cover the next round. Returns false and leaves it unchanged if the rounds must be applied
/// separately.
[[nodiscard]] bool merge(RoundResult& result, const RoundResult& next);

/// Returns the part of a merged result that a member has not yet applied, so that it does not mistake old changes for
/// new ones.
/// @param applied  the member's last applied round and sequence; the round must precede `result.round`
[[nodiscard]] RoundResult rest_after(const Tip& applied, const RoundResult& result);

}  // namespace anel
