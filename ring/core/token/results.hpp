// One result for several rounds, so that a token stays small however long one node holds it.
//
// For example, "tea" writes its message 4 in round 7 and 5 in round 9, and "milk" its message 2 in round 8. The merged
// result says: after the three rounds up to 9, "milk" is at 2 and "tea" at 5. That brings a member to round 9 from
// round 6, and also from 7 or 8, because a change says what a session is now, and not what was added to it. The
// runs of a change are joined, so that the change of "tea" has the ledger sequences of both its messages.
#pragma once

#include "ring/core/ledger.hpp"

namespace anel {

/// A measure of a result's size in a message. Each change counts once for each of its runs, and at least once.
[[nodiscard]] std::size_t weight_of(const RoundResult& result);

/// Extends `result` to cover the next round. @return false, with nothing changed, if members have to see that round
/// separately.
[[nodiscard]] bool merge(RoundResult& result, const RoundResult& next);

/// The part of a result that is new to a member. It would mistake the changes that it has applied for new ones.
/// @param applied  its `round` is before the last one of `result`, and its `sequence` is the last one up to that round
[[nodiscard]] RoundResult rest_after(const Tip& applied, const RoundResult& result);

}  // namespace anel
