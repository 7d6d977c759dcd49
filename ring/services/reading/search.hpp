// Finds rounds by bisection, so the time that it takes hardly depends on the size of the output.
//
// Where entries of the index are damaged, a search takes too many messages and never too few. The reader then gets an
// error when it reaches the damage.
#pragma once

#include <functional>

#include "common/reading/source.hpp"
#include "ring/services/reading/durable_rounds.hpp"

namespace anel {

/// The first round from `from` to `to` that `is_reached`, or `to` + 1. It must hold for all later rounds, too. A
/// damaged entry counts as the next intact one does.
[[nodiscard]] Result<Round> first_round_that(DurableRounds& rounds, Round from, Round to,
                                             const std::function<bool(const IndexEntry&)>& is_reached);

/// The last message before this round; a lower number if the index does not tell.
[[nodiscard]] Result<Sequence> sequence_before(DurableRounds& rounds, Round round);

struct SequenceRange {
    Sequence first;
    Sequence last;
};
/// The first and the last message whose round has one of the times of the search; none: there is no such message.
[[nodiscard]] Result<std::optional<SequenceRange>> find_by_time(DurableRounds& rounds, const Search& search);

/// The first round whose entry breaks the order that these searches rely on; none: there is none. It reads all entries.
[[nodiscard]] Result<std::optional<Round>> first_round_out_of_order(DurableRounds& rounds);

}  // namespace anel
