// An index entry's own checksum shows that it is intact, but not that it is ours. The source may be a backup of a history
// that was rolled back.
#include "store/repair/healing/heal_steps.hpp"

namespace anel {
namespace {

/// Returns where the first round after `round` begins whose position is known, or else `end`.
TextEnd next_known(IndexReader& index, Round round, const TextEnd& end) {
    while (const auto entry = index.stored(round.next(), end.round).value_or(std::nullopt)) {
        round = entry->round;
        if (!entry->is_placeholder()) return {{round.value - 1}, {entry->first.value - 1}, entry->output_offset};
    }
    return end;
}

}  // namespace

Result<IndexPlan> IndexPlanner::plan(const OutputFile& file,
                                     const std::function<Result<void>(const IndexWriter&)>& take) {
    constexpr std::uint64_t entries_max = 100'000;  // limits memory use
    const auto& mark = ledger_.mark();
    const auto end = ledger_.end_of(file, {mark.round, mark.sequence, mark.output_end});
    auto index = ANEL_TRY(IndexReader::open(ledger_.folders(), file));
    IndexPlan plan;
    IndexWriter entries;
    std::uint64_t found = 0;
    IndexEntry before = entry_before(file);
    TextEnd limit;
    for (Round round{file.base_round + 1}; round <= end.round; round = round.next()) {
        const auto own = index.stored(round, round).value_or(std::nullopt);
        if (own && !own->is_lost() && !own->is_placeholder()) {
            before = *own;
            continue;
        }
        if (limit.round < round) limit = next_known(index, round, end);
        const auto entry = ANEL_TRY(best_entry(round, own, before, limit));
        if (!entry && !plan.first_missing) plan.first_missing = round;
        if (!entry) continue;
        before = *entry;
        before.crc = crc_of_entry(before);
        if (before == own) continue;
        entries.add(file, before);
        if (!before.is_lost()) extend_ranges(plan.checkable, {before.output_offset, before.output_end()});
        if (++found % entries_max == 0) ANEL_TRY(take(std::exchange(entries, {})));
    }
    // Retention may have deleted the index meanwhile.
    if (ANEL_TRY(ledger_.output().is_expired(file.number))) return IndexPlan{};
    ANEL_TRY(take(entries));
    plan.has_entries = found > 0;
    return plan;
}

Result<Round> IndexPlanner::find_common_round() {
    const auto& mark = ledger_.mark();
    const auto& begin = ledger_.journal_begin();
    auto& source = healing_.source;
    const auto own_hash = [&](Round round, std::uint64_t expected) -> Result<std::uint64_t> {
        if (const auto entry = ledger_.journal_entry(round)) return entry->hash;
        if (round == mark.round && mark.hash == expected) return expected;
        if (round == begin.round && begin.hash == expected) return expected;
        return ledger_.first_intact(round, round).value_or(std::nullopt).value_or(IndexEntry{}).hash;
    };
    const Round newest = std::max(mark.round, ledger_.end().value_or(Position{}).round);
    for (Round round = std::min(source.last_round(), newest); round.value > 0; --round.value) {
        const auto theirs = source.entry(round);
        if (!theirs || theirs->is_placeholder()) continue;
        // A hash covers all earlier rounds. If ours is lost, the round's messages are the only evidence.
        const auto ours = ANEL_TRY(own_hash(round, theirs->hash));
        if (ours != 0 ? ours == theirs->hash : theirs->as_written().count > 0 && own_.has(*theirs)) return round;
    }
    return Round{};
}

Result<std::optional<IndexEntry>> IndexPlanner::find_entry(Round round, const IndexEntry& before) {
    if (!common_) common_ = ANEL_TRY(find_common_round());
    auto& source = healing_.source;
    const auto entry = round <= *common_ ? source.entry(round, before) : std::nullopt;
    // A placeholder from another ledger's adoption says nothing about our text.
    if (entry && (source.id() == ledger_.view().id() || !entry->is_placeholder())) return entry;
    return ledger_.journal_entry(round);
}

Result<std::optional<IndexEntry>> IndexPlanner::best_entry(Round round, const std::optional<IndexEntry>& own,
                                                           const IndexEntry& before, const TextEnd& limit) {
    // A placeholder starts where the previous round ends, which may have become known just now.
    const auto placeholder = placeholder_after(before, round);
    const auto otherwise = own && own->is_placeholder() ? placeholder : own;
    const auto found = own && !own->is_placeholder() ? own : ANEL_TRY(find_entry(round, before));
    if (!found || (own && found->is_placeholder())) return otherwise;
    if (found->is_placeholder()) return placeholder;
    const auto entry = found->as_written();
    // A salvage that could not tell how much was lost has given these sequences or offsets to newer messages.
    if (entry.first < placeholder.first || entry.output_offset < placeholder.output_offset ||
        entry.last() > limit.sequence || entry.output_end() > limit.offset) {
        return otherwise;
    }
    if (own_.has(entry) || theirs_.has(entry)) return entry;
    if (!own) return healing_.source.id() == ledger_.view().id() ? *found : entry;
    return own->is_placeholder() ? entry.as_lost() : *own;
}

}  // namespace anel
