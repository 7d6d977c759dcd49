// Merges the results of consecutive rounds, so that the token stays small no matter how long one node holds it.
//
// For example, client A writes message 4 in round 7 and message 5 in round 9, and client B writes message 2 in round 8.
// The merged result records that after round 9, A's last message is 5 and B's is 2. These are absolute values rather
// than deltas, so a member can apply the result whether its last applied round is 6, 7 or 8. The result also keeps the
// ledger sequence numbers of both of A's messages.
#pragma once

#include "ring/core/ledger.hpp"

namespace anel {

/// Estimates a result's encoded size by counting its ranges of sequence numbers. Every session change and every
/// idempotency key counts as at least one range.
[[nodiscard]] std::size_t weight_of(const RoundResult& result);

/// Extends `result` to cover the next round. Returns false and leaves it unchanged if the rounds must be applied
/// separately.
[[nodiscard]] bool merge(RoundResult& result, const RoundResult& next);

/// Returns the part of a merged result that a member has not yet applied, so that it does not mistake old changes for
/// new ones.
/// @param applied  the member's last applied round and sequence; the round must precede `result.round`
[[nodiscard]] RoundResult rest_after(const Tip& applied, const RoundResult& result);

}  // namespace anel
