#include "store/repair/surviving_keys.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <set>

#include "ring/core/idempotency_table.hpp"
#include "store/repair/healing/heal_source.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

/// Returns the last message that was deleted on purpose. In a data folder, that is all that precedes the oldest file. But
/// a backup has lost any file that is on its list, or may have been, unless retention has left its marker.
Result<Sequence> last_deleted(const Folders& old, const OutputReader& output) {
    const auto oldest = ANEL_TRY(output.oldest());
    auto contents = read_contents(old);
    if (!contents && contents.error().code != ErrorCode::ledger_damaged) return forward_error(contents);
    if (contents && (!*contents || !(*contents)->is_listed())) return oldest.base_sequence;
    const Sequence unlisted{contents ? (*contents)->first.value - 1 : 0};
    const auto& manifest = output.manifest();
    for (auto number = oldest.number; number > 1 && !manifest.is_trimmed(number); --number) {
        if (old.data.find(std::format("{}{}", index_name(number - 1), last_ending)))
            return std::max(unlisted, manifest.file(number).base_sequence);
    }
    return unlisted;
}

/// Returns the hash of each of these rounds that readers can get.
Result<std::map<Round, std::uint64_t>> readable_rounds(const Folders& fresh, const OutputReader& output,
                                                       const std::set<Round>& rounds) {
    std::map<Round, std::uint64_t> hashes;
    TextCheck text{output.text()};
    for (const auto& file : output.manifest()) {
        if (ANEL_TRY(output.is_removed(file))) continue;
        auto index = ANEL_TRY(IndexReader::open(fresh, file));
        for (auto round = rounds.upper_bound({file.base_round}); round != rounds.end(); ++round) {
            if (output.manifest().with_round(*round).number != file.number) break;
            const auto entry = ANEL_TRY(index.stored(*round, *round));
            if (entry && !entry->is_lost() && !entry->is_placeholder() && text.has(*entry))
                hashes.emplace(*round, entry->hash);
        }
    }
    return hashes;
}

/// Adds keys as if their rounds had been applied in order, so a full table evicts as usual.
void add_missing(Snapshot& snapshot, std::vector<StoredKey> keys) {
    std::ranges::copy(snapshot.keys.to_vector(), std::back_inserter(keys));
    std::set<KeyDigest::Id> seen;
    std::ranges::sort(keys, std::greater{}, &StoredKey::first);  // an evicted key may have been used again
    std::erase_if(keys, [&](const StoredKey& key) { return !seen.insert(key.digest.id()).second; });
    std::ranges::reverse(keys);
    IdempotencyTable table;
    table.add(keys, {});
    snapshot.keys = table.all();
    // If the start was lost too, IdempotencyTable::reset() makes a safe estimate.
    if (auto& start_us = snapshot.window_start_us; start_us != 0)
        start_us = std::max(start_us, table.window_start_us());
}

}  // namespace

Result<void> keep_surviving_keys(Snapshot& snapshot, const Folders& old, const Folders& fresh, const Manifest& manifest,
                                 std::vector<StoredKey> of_copy) {
    const auto output = ANEL_TRY(OutputReader::open_as(manifest, fresh));
    std::set<Round> rounds;
    auto own = snapshot.keys.to_vector();
    for (const auto& key : own) rounds.insert(key.round);
    for (const auto& key : of_copy) rounds.insert(key.round);
    const auto readable = ANEL_TRY(readable_rounds(fresh, output, rounds));
    const auto deleted = ANEL_TRY(last_deleted(old, output));
    std::erase_if(own, [&](const StoredKey& key) { return key.first > deleted && !readable.contains(key.round); });
    snapshot.keys = SharedQueue<StoredKey>(own);
    std::erase_if(of_copy, [&](const StoredKey& key) {
        // The copy may be of a history that was rolled back, in which the round had other messages.
        const auto round = readable.find(key.round);
        return round == readable.end() || round->second != key.hash || key.wall_us < snapshot.window_start_us;
    });
    if (!of_copy.empty()) add_missing(snapshot, std::move(of_copy));
    return {};
}

}  // namespace anel
