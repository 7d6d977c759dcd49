#include "store/read/round_lookup.hpp"

#include <algorithm>

namespace anel {

Result<Sequence> sequence_before(DurableRounds& rounds, Round round) {
    const Round before{round.value - 1};
    const auto entry = before.value > 0 ? ANEL_TRY(rounds.first_intact(before, before)) : std::nullopt;
    return entry ? entry->last() : rounds.file_of(round).base_sequence;
}

// Round timestamps normally increase, but can jump backward if a clock was off by minutes (see time_of_round). We
// therefore split the rounds into runs with ascending timestamps, and binary-search each run, newest first. For
// example, rounds 1 to 6 were written at 9:00, 10:00, 23:00, 11:00, 12:00 and 13:00. Round 6 records that its run
// starts at round 4, and round 3 records that its run starts at round 1. A search from 10:00 to 12:00 finds rounds 4
// and 5, and then round 2.
Result<std::optional<SequenceRange>> find_by_time(DurableRounds& rounds, const Search& search) {
    const auto is_not_early = [&](const IndexEntry& entry) { return !search.is_early(entry.wall_us); };
    const auto is_late = [&](const IndexEntry& entry) { return search.is_late(entry.wall_us); };
    std::optional<SequenceRange> found;
    for (Round to = rounds.last_round(); to.value > 0;) {
        const auto top = ANEL_TRY(rounds.first_intact(to, to));
        const Round from = std::clamp(top ? top->rising_from : Round{}, Round{1}, to);
        const Round begin = ANEL_TRY(first_round_that(rounds, from, to, is_not_early));
        const Round end = ANEL_TRY(first_round_that(rounds, from, to, is_late));
        const auto after = ANEL_TRY(rounds.first_intact(end, rounds.last_round()));
        const Sequence first = ANEL_TRY(sequence_before(rounds, begin)).next();
        const Sequence last = after ? Sequence{after->first.value - 1} : rounds.last_sequence();
        if (first <= last) found = SequenceRange{first, found ? found->last : last};
        to = Round{from.value - 1};
    }
    return found;
}

}  // namespace anel
