// An index entry's own checksum shows that it is intact, but not that it is ours. The source may be a backup of a history
// that was rolled back, or may predate an adoption that blanked the round.
#include <fmt/format.h>

#include "ring/tools/healing/heal_steps.hpp"

namespace anel {

Result<void> IndexHealer::heal(const OutputFile& file) {
    constexpr std::uint64_t entries_max = 100'000;  // limits memory use
    const auto& view = healing_.view;
    const auto name = index_name(file.number);
    const Round last = healing_.end_of(file).round;
    auto index = ANEL_TRY(IndexReader::open(view.files, view.folders, file));
    IndexWriter entries;
    std::uint64_t found = 0;
    std::optional<Round> first_missing;
    const auto write = [&] {
        const auto batch = std::exchange(entries, {});
        return healing_.options.dry_run ? Result<void>{} : batch.write(view.files, view.folders);
    };
    for (Round round{file.base_round + 1}; round <= last; round = round.next()) {
        if (index.first_intact(round, round).value_or(std::nullopt)) continue;
        if (!common_) common_ = ANEL_TRY(find_common_round());
        const auto entry = replacement(round);
        if (!entry && !first_missing) first_missing = round;
        if (!entry) continue;
        entries.add(file, *entry);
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
    // A running ring may trim the journal meanwhile. The index then has those rounds.
    if (auto read = read_journal(); !read && read.error().code != ErrorCode::try_again) return forward_error(read);
    const auto& view = healing_.view;
    auto& source = healing_.source;
    // A ledger that was adopted from ours has emptied the entries of whatever it lacked.
    if (source.id() != view.id() && !view.file.identity().left(source.id())) return Round{};
    const auto own_hash = [&](Round round) -> Result<std::uint64_t> {
        if (journal_.contains(round)) return journal_[round].hash;
        if (round == journal_begin_.round) return journal_begin_.hash;
        auto index =
            ANEL_TRY(IndexReader::open(view.files, view.folders, healing_.output.manifest().with_round(round)));
        return index.first_intact(round, round).value_or(std::nullopt).value_or(IndexEntry{}).hash;
    };
    const Round newest = std::max(healing_.mark.round, journal_.empty() ? Round{} : journal_.rbegin()->first);
    for (Round round = std::min(source.last_round(), newest); round.value > 0; --round.value) {
        const auto theirs = source.entry(round);
        if (!theirs) continue;
        // A hash covers all earlier rounds. If ours is lost, the round's messages are the only evidence.
        const auto ours = ANEL_TRY(own_hash(round));
        if (ours != 0 ? ours == theirs->hash : theirs->count > 0 && own_.has(*theirs)) return round;
    }
    return Round{};
}

std::optional<IndexEntry> IndexHealer::replacement(Round round) {
    auto& source = healing_.source;
    if (const auto entry = round <= *common_ ? source.entry(round) : std::nullopt) {
        // An earlier ledger does not know what an adoption has blanked since, so our own text must confirm its entry.
        if (source.id() == healing_.view.id() || own_.has(*entry)) return entry;
    }
    const auto found = journal_.find(round);
    return found != journal_.end() ? std::optional{found->second} : std::nullopt;
}

}  // namespace anel
