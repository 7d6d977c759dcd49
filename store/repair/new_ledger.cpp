#include "store/repair/new_ledger.hpp"

#include <algorithm>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/remove_tree.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/users/privilege.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "store/repair/surviving_keys.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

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
    header.number = end.segment.next().value;
    header.epoch = end.epoch.value;
    header.boot = old.boot;
    header.base_round = end.at.round.value;
    header.base_sequence = end.at.sequence.value;
    header.base_wall_us = end.at.wall_us;
    header.base_hash = end.at.hash;
    header.gap_begin = header.base_offset = output_end;
    header.output = output.newest();
    if (header.output.number > 1) header.output.identity = output.identity();
    CheckpointMark mark{{.round = end.at.round,
                         .sequence = end.at.sequence,
                         .wall_us = end.at.wall_us,
                         .segment = {header.number},
                         .output_end = output_end,
                         .hash = end.at.hash,
                         .tail_hash = tail,
                         .rising_from = end.entry.rising_from},
                        std::move(gaps)};
    auto segment = ANEL_TRY(NewFile::create(fresh.journal, {.kind = "repair"}));
    segment.write_in_place();
    ANEL_TRY(segment.append({Segment::first_pages(header)}));
    ANEL_TRY(segment.publish(std::to_string(header.number)));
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

Result<std::string> replace_ledger(const LedgerView& old, const OutputReader& output, const LedgerEnd& end, LedgerId id,
                                   const HealNewLedger& heal) {
    const auto size = ANEL_TRY(output.size());
    auto fresh = ANEL_TRY(open_folder_to_read(old.folders.path));
    ANEL_TRY(void_unfinished_ledger(old.folders));
    if (!remove_tree(old.folders.data, unfinished_ledger)) {  // left by an interrupted repair
        const auto kept = ANEL_TRY(free_name(old.folders));
        ANEL_TRY(rename_folder(old.folders, unfinished_ledger, kept));
    }
    auto aside = ANEL_TRY(free_name(old.folders));
    ANEL_TRY(make_inner_folders(fresh, unfinished_ledger));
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
