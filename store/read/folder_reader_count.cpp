// Counts messages by subtracting their sequences, where that is known to give the same number as reading them.
#include "store/read/erased_list.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {
namespace {

/// Checking more would keep a feed from its other readers for too long.
constexpr std::uint64_t adopted_rounds_max = 4'000'000;

/// Only an adoption can skip sequences, so the rounds that were written since then need no check.
Result<bool> are_consecutive(DurableRounds& rounds, IndexEntry entry, Round last) {
    const std::uint64_t adopted_bytes = rounds.ledger().file.identity().adopted_bytes;
    for (auto left = adopted_rounds_max; entry.round < last && entry.output_offset <= adopted_bytes; --left) {
        const auto next = ANEL_TRY(rounds.first_intact(entry.round.next(), entry.round.next()));
        if (left == 0 || !next || next->first != entry.last().next()) return false;
        entry = *next;
    }
    return true;
}

/// Returns nullopt if the text may differ from the list: during an erasure, and in a backup, whose updates erase nothing.
Result<std::optional<std::uint64_t>> count_erased(const DataFolder& folders, ErasedList& listed,
                                                  const SequenceRange& range) {
    if (!listed.refresh(folders) || ANEL_TRY(folders.anel.has(erasing_name))) return std::nullopt;
    const std::uint64_t erased = listed.sequences().within(range.first, range.last).count();
    if (erased > 0 && folders.has_backup_files()) return std::nullopt;
    return erased;
}

}  // namespace

Result<std::optional<std::uint64_t>> FolderReader::count_without_reading(const Search& search) {
    const auto [first, last] = *search.counted;
    if (first.value == 0 || last < first || last > end()) return std::nullopt;
    for (auto number = file_of(first).number; number <= file_of(last).number; ++number) {
        if (manifest().is_trimmed(number) || ANEL_TRY(output().is_removed(manifest().file(number))))
            return std::nullopt;
    }
    const auto from = ANEL_TRY(round_of(first));
    const auto to = ANEL_TRY(round_of(last));
    if (!from || !to || search.is_early(from->wall_us) || search.is_late(to->wall_us)) return std::nullopt;
    const bool has_times = search.since != 0 || search.until != 0;
    if (has_times && to->rising_from > from->round) return std::nullopt;  // a clock went back
    if (!ANEL_TRY(are_consecutive(*rounds_, *from, to->round))) return std::nullopt;
    return ANEL_TRY(count_erased(folders(), erased_, *search.counted)).transform([&](std::uint64_t erased) {
        return last.value - first.value + 1 - erased;
    });
}

}  // namespace anel
