#include "store/repair/new_ledger.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <set>
#include <vector>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/remove_tree.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/users/privilege.hpp"
#include "ring/core/idempotency_table.hpp"
#include "ring/core/ledger.hpp"
#include "ring/core/snapshot_builder.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "ring/ledger/output/output_reader.hpp"
#include "store/repair/healing/heal_steps.hpp"
#include "store/verify/backup_contents.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

// Decides which idempotency keys a new ledger inherits. Every restore, repair, adoption and migration that starts a new
// ledger does so here, after any healing.
//
// A key stays exactly if readers can get its messages, or if those were deleted on purpose. Otherwise, a retry would be
// told that a lost message is stored, or would store a message again that is still there.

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

/// Leaves exactly those keys in `snapshot` that the new ledger must remember.
/// Fails with `io_failed`.
/// @param old  the ledger that is being replaced, which may be a backup
/// @param fresh  the new ledger, with its final index
/// @param of_copy  the keys of the copy that has healed the ledger, which make up for those that damage has destroyed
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

/// Flags exactly those rounds of one file whose text does not match its checksum. Readers then see a gap in the sequences
/// and report an error, so a sequence number always refers to the bytes that were acked.
Result<void> flag_lost_rounds(const Folders& fresh, const ReadAt& read, const OutputFile& file, const TextEnd& end) {
    auto index = ANEL_TRY(IndexReader::open(fresh, file));
    ReadAhead ahead;
    IndexWriter changed;
    IndexEntry before = entry_before(file);
    const auto replace_entry = [&](Round round) {
        before = placeholder_after(before, round);
        changed.add(file, before);
        return Result<void>{};
    };
    const auto check = [&](const TextPart& part) -> Result<void> {
        if (!part.entry) return {};
        before = ANEL_TRY(index.stored(part.entry->round, part.entry->round)).value_or(*part.entry);
        const bool is_lost =
            ANEL_TRY(crc_of_text(ahead, read, {before.output_offset, before.output_end()})) != before.text_crc;
        if (is_lost != before.is_lost()) changed.add(file, is_lost ? before.as_lost() : before.as_written());
        return {};
    };
    ANEL_TRY(walk_index(index, file, end, {}, {check, replace_entry}));
    return changed.write(fresh);
}

/// Accepts one file as it is, and adds the checksums of the text that belongs to no intact round to `gaps`.
Result<void> accept_text(const Folders& fresh, const OutputReader& output, const OutputFile& file, const TextEnd& end,
                         std::span<const TextSum> old_gaps, std::vector<TextSum>& gaps) {
    const ReadAt read = output.text();
    ANEL_TRY(flag_lost_rounds(fresh, read, file, end));
    auto index = ANEL_TRY(IndexReader::open(fresh, file));
    ReadAhead ahead;
    bool is_lost = false;  // whether a lost round has followed the last round with text
    const auto changed = [&](Round) -> Result<void> {
        return modified_externally(std::format("{} was changed during the repair", output.name_of(file)));
    };
    const auto accept = [&](const TextPart& part) -> Result<void> {
        if (part.entry) {
            const auto entry = ANEL_TRY(index.stored(part.entry->round, part.entry->round)).value_or(*part.entry);
            is_lost = entry.is_lost() || entry.is_placeholder() || (is_lost && entry.text_bytes == 0);
            return {};
        }
        const auto crc = ANEL_TRY(crc_of_text(ahead, read, part.bytes));
        if (!crc) return changed({});
        gaps.push_back({part.bytes, *crc, is_lost ? 1U : 0U});
        return {};
    };
    return walk_index(index, file, end, old_gaps, {accept, changed});
}

/// Writes the new ledger's manifest and index, and returns its gaps.
Result<std::vector<TextSum>> accept_output(const LedgerView& old, const Folders& fresh, const OutputReader& output,
                                           const LedgerEnd& end, std::uint64_t output_end) {
    auto manifest = output.manifest();
    auto newest = manifest.back();
    newest.identity = output.identity();
    manifest.pop_back();
    manifest.push_back(newest);
    ANEL_TRY(write_manifest(fresh.anel, manifest));
    if (end.rebuild) {
        // The ledger knows nothing about the deleted files, so it must ignore them if they are put back.
        if (const auto oldest = ANEL_TRY(output.oldest()); oldest.number > 1)
            ANEL_TRY(drop_index(fresh, manifest.file(oldest.number - 1), oldest));
    } else {
        const auto index = ANEL_TRY(hold_index(old.folders, output.newest()));
        ANEL_TRY(copy_index(old.folders, fresh, manifest, index));
    }
    ANEL_TRY(end.index.write(fresh));
    std::vector<TextSum> gaps;
    for (const auto& file : manifest) {
        const auto file_end = file.number < manifest.back().number ? end_before(manifest.after(file.number))
                                                                   : TextEnd{end.at.round, end.at.sequence, output_end};
        if (!ANEL_TRY(output.is_removed(file))) {
            ANEL_TRY(accept_text(fresh, output, file, file_end, end.gaps, gaps));
            continue;
        }
        // This file was deleted but may be restored later, so keep the existing checksums for its gaps (see
        // text_sums.hpp).
        std::ranges::copy_if(end.gaps, std::back_inserter(gaps), [&](const TextSum& gap) {
            return gap.bytes.begin >= file.base && gap.bytes.end <= file_end.offset;
        });
    }
    return gaps;
}

/// Writes everything but the checkpoint, and returns its mark.
Result<CheckpointMark> make_journal(const LedgerView& old, const Folders& fresh, LedgerId id,
                                    const OutputReader& output, const LedgerEnd& end, std::uint64_t output_end) {
    auto gaps = ANEL_TRY(accept_output(old, fresh, output, end, output_end));
    const auto tail =
        has_loss_before(gaps, output_end, OutputReader::tail_bytes) ? 0 : ANEL_TRY(output.tail_hash(output_end));
    SegmentHeader header;
    header.ledger = id.value;
    header.boot = old.boot;
    header.gap_begin = header.base_offset = output_end;
    header.output = output.newest();
    if (header.output.number > 1) header.output.identity = output.identity();
    CheckpointMark mark{ANEL_TRY(begin_segment(fresh, header, end)), std::move(gaps)};
    mark.tail_hash = tail;
    return mark;
}

Result<std::string> free_name(const Folders& folders) {
    for (int number = 1;; ++number) {
        std::string name = std::format("{}{}", old_ledger_prefix, number);
        if (!ANEL_TRY(folders.data.has(name))) return name;
    }
}

Result<void> rename_folder(const Folders& folders, const std::string& from, const std::string& to) {
    ANEL_TRY(folders.data.rename(from, to));
    return folders.data.sync();
}

}  // namespace

Result<LedgerEnd> read_ledger_end(const LedgerSnapshot& snapshot, const PutText& put) {
    const auto checkpoint = ANEL_TRY(snapshot.checkpoint());
    SnapshotBuilder sessions;
    if (checkpoint) sessions.reset(checkpoint->snapshot);
    LedgerEnd end;
    end.segment = snapshot.newest_segment();
    end.gaps = snapshot.mark().gaps;
    end.at = ANEL_TRY(snapshot.end());
    // We do not know whether earlier timestamps are in order (see IndexEntry::rising_from).
    end.entry.rising_from = snapshot.journal_begin().round.next();
    const auto take_epoch = [&](const Segment& segment, std::uint64_t) {
        end.epoch = segment.epoch();
        return Result<void>{};
    };
    const auto take_round = [&](const JournalRound& round) {
        if (!checkpoint || round.entry.round > checkpoint->mark.round) sessions.apply(round.record);
        end.index.add(round.file, end.entry = round.entry);
        return put(round.record.text, round.entry.output_offset, round.file);
    };
    ANEL_TRY(snapshot.walk_journal({.segment = take_epoch, .padding = put, .round = take_round}));
    end.sessions = sessions.build(end.at.round, end.at.sequence, end.at.wall_us);
    return end;
}

Result<CheckpointEnd> begin_segment(const Folders& folders, SegmentHeader header, const LedgerEnd& end) {
    header.number = end.segment.next().value;
    header.epoch = end.epoch.value;
    header.base_round = end.at.round.value;
    header.base_sequence = end.at.sequence.value;
    header.base_wall_us = end.at.wall_us;
    header.base_hash = end.at.hash;
    auto segment = ANEL_TRY(NewFile::create(folders.journal, {.kind = "repair"}));
    segment.write_in_place();
    ANEL_TRY(segment.append({Segment::first_pages(header)}));
    ANEL_TRY(segment.publish(std::to_string(header.number)));
    return CheckpointEnd{.round = end.at.round,
                         .sequence = end.at.sequence,
                         .wall_us = end.at.wall_us,
                         .segment = {header.number},
                         .output_end = header.base_offset,
                         .hash = end.at.hash,
                         .rising_from = end.entry.rising_from};
}

Result<std::string> replace_ledger(const LedgerView& old, const OutputReader& output, const LedgerEnd& end, LedgerId id,
                                   const HealNewLedger& heal) {
    const auto size = ANEL_TRY(output.size());
    auto fresh = old.folders;
    ANEL_TRY(void_unfinished_ledger(old.folders));
    if (!remove_tree(old.folders.data, unfinished_ledger)) {  // left by an interrupted repair
        const auto kept = ANEL_TRY(free_name(old.folders));
        ANEL_TRY(rename_folder(old.folders, unfinished_ledger, kept));
    }
    auto aside = ANEL_TRY(free_name(old.folders));
    ANEL_TRY(fresh.make_ledger_folders(unfinished_ledger));
    LedgerIdentity identity = old.file.identity();
    const auto purpose = id == identity.id ? CopyPurpose::take_over : CopyPurpose::adoption;
    ANEL_TRY(copy_side_files(old.folders, fresh, purpose, end.at.sequence));
    if (end.rebuild) {
        ANEL_TRY(end.rebuild(fresh));
    } else if (id != identity.id) {
        std::shift_right(identity.ancestors.begin(), identity.ancestors.end(), 1);
        identity.ancestors.front() = {identity.id, {end.at.sequence.value - end.skipped_messages}};
    }
    identity.id = id;
    identity.output = output.identity();
    identity.adopted_bytes = identity.base_offset = size;
    identity.unnumbered_bytes += end.unnumbered_bytes;
    if (end.at.round.value > 0) {
        Checkpoint checkpoint{ANEL_TRY(make_journal(old, fresh, id, output, end, size)), end.sessions};
        const auto file = LedgerFile::in_memory(identity);
        auto of_copy = heal ? ANEL_TRY(heal({fresh, file, old.boot}, checkpoint.mark)) : std::vector<StoredKey>{};
        // A replica must keep the same keys as the others, which still have any file that it lacks.
        if (purpose == CopyPurpose::adoption)
            ANEL_TRY(
                keep_surviving_keys(checkpoint.snapshot, old.folders, fresh, output.manifest(), std::move(of_copy)));
        ANEL_TRY(write_checkpoint(fresh, id, checkpoint));
    }
    ANEL_TRY(LedgerFile::create(fresh, identity));
    // The program that copied the folder may not have synced it, but the new ledger assumes that everything is durable.
    ANEL_TRY(old.folders.data.sync_file_system());
    ANEL_TRY(rename_folder(old.folders, ledger_folder, aside));
    ANEL_TRY(rename_folder(old.folders, unfinished_ledger, ledger_folder));
    // Without this file, retention merely keeps the old journal.
    static_cast<void>(old.folders.anel.open_or_create(std::format("{}{}", last_file_prefix, output.newest().number)));
    return aside;
}

Result<bool> has_unfinished_replacement(const Folders& folders) {
    return !ANEL_TRY(folders.data.has(ledger_folder)) &&
           ANEL_TRY(folders.data.has(std::format("{}/ledger", unfinished_ledger)));
}

Result<void> finish_replacement(const Folders& folders) {
    return rename_folder(folders, unfinished_ledger, ledger_folder);
}

}  // namespace anel
