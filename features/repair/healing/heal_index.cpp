// An index entry's own checksum shows that it is intact, but not that it is ours. The source may be a backup of a history
// that was rolled back.
#include <fmt/format.h>

#include "features/repair/healing/heal_steps.hpp"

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

Result<void> IndexHealer::heal(const OutputFile& file) {
    constexpr std::uint64_t entries_max = 100'000;  // limits memory use
    const auto& view = healing_.view;
    const auto name = index_name(file.number);
    const auto end = healing_.end_of(file);
    auto index = ANEL_TRY(IndexReader::open(view.folders, file));
    IndexWriter entries;
    std::uint64_t found = 0;
    std::optional<Round> first_missing;
    const auto write = [&] {
        const auto batch = std::exchange(entries, {});
        return healing_.options.dry_run ? Result<void>{} : batch.write(view.folders);
    };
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
        if (!entry && !first_missing) first_missing = round;
        if (!entry) continue;
        before = *entry;
        before.crc = crc_of_entry(before);
        if (before == own) continue;
        entries.add(file, before);
        if (++found % entries_max == 0) ANEL_TRY(write());
    }
    if (ANEL_TRY(healing_.output.is_expired(file.number))) return {};  // retention has deleted the index meanwhile
    ANEL_TRY(write());
    if (found > 0) healing_.report.healed.push_back(name);
    if (first_missing) {
        healing_.report.left.push_back(fmt::format("{}: {} has no entry for round {} that matches this ledger", name,
                                                   healing_.source.path().string(), first_missing->value));
    }
    return {};
}

Result<void> IndexHealer::read_journal() {
    const auto untrimmed = ANEL_TRY(find_untrimmed_journal(healing_.view));
    IndexEntry entry;
    for (JournalWalk walk{healing_.view, untrimmed.lowest}; untrimmed.newest.value != 0 && !walk.at_newest();) {
        Segment& segment = *ANEL_TRY(walk.next());
        if (segment.number() == untrimmed.lowest) {
            journal_begin_ = ANEL_TRY(segment.position_at(0));
            entry.rising_from = segment.base_round().next();
        }
        const auto slots = ANEL_TRY(segment.slots());
        ANEL_TRY(segment.position_at(slots));  // header_at() needs the offsets
        for (std::uint64_t slot = 1; slot <= slots; ++slot) {
            entry = index_entry(ANEL_TRY(segment.header_at(slot)), entry);
            journal_.emplace(entry.round, entry);
        }
    }
    return {};
}

Result<Round> IndexHealer::find_common_round() {
    // A running ring may trim the journal meanwhile. The index then has those rounds. The verifier reports any damage.
    if (!healing_.is_new_ledger) static_cast<void>(read_journal());
    const auto& view = healing_.view;
    auto& source = healing_.source;
    const auto own_hash = [&](Round round, std::uint64_t expected) -> Result<std::uint64_t> {
        if (journal_.contains(round)) return journal_[round].hash;
        if (round == healing_.mark.round && healing_.mark.hash == expected) return expected;
        if (round == journal_begin_.round && journal_begin_.hash == expected) return expected;
        auto index = ANEL_TRY(IndexReader::open(view.folders, healing_.output.manifest().with_round(round)));
        return index.first_intact(round, round).value_or(std::nullopt).value_or(IndexEntry{}).hash;
    };
    const Round newest = std::max(healing_.mark.round, journal_.empty() ? Round{} : journal_.rbegin()->first);
    for (Round round = std::min(source.last_round(), newest); round.value > 0; --round.value) {
        const auto theirs = source.entry(round);
        if (!theirs || theirs->is_placeholder()) continue;
        // A hash covers all earlier rounds. If ours is lost, the round's messages are the only evidence.
        const auto ours = ANEL_TRY(own_hash(round, theirs->hash));
        if (ours != 0 ? ours == theirs->hash : theirs->as_written().count > 0 && own_.has(*theirs)) return round;
    }
    return Round{};
}

Result<std::optional<IndexEntry>> IndexHealer::find_entry(Round round, const IndexEntry& before) {
    if (!common_) common_ = ANEL_TRY(find_common_round());
    auto& source = healing_.source;
    const auto entry = round <= *common_ ? source.entry(round, before) : std::nullopt;
    // A placeholder from another ledger's adoption says nothing about our text.
    if (entry && (source.id() == healing_.view.id() || !entry->is_placeholder())) return entry;
    const auto found = journal_.find(round);
    return found != journal_.end() ? std::optional{found->second} : std::nullopt;
}

Result<std::optional<IndexEntry>> IndexHealer::best_entry(Round round, const std::optional<IndexEntry>& own,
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
    if (!own) return healing_.source.id() == healing_.view.id() ? *found : entry;
    return own->is_placeholder() ? entry.as_lost() : *own;
}

}  // namespace anel
