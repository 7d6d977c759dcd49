#include "ring/inspect/new_ledger.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "ring/inspect/audit_index.hpp"
#include "ring/keys/shared_key_files.hpp"
#include "ring/ledger/disk/durable_file.hpp"
#include "ring/ledger/disk/errors.hpp"
#include "ring/ledger/folder_notes.hpp"
#include "ring/ledger/output/block_sums.hpp"
#include "ring/reading/reader_names.hpp"

namespace anel {
namespace {

/// Enters all files of the output in the new ledger, and makes checksums of their text. Up to the last file that was
/// removed, it copies what the old ledger knew.
Result<BlockSums> copy_series(const LedgerView& old, const Folders& fresh, const Output& output, std::uint64_t end) {
    std::uint64_t kept_from = 0;  // after the last removed file
    for (const auto& file : output.series()) {
        if (ANEL_TRY(output.is_removed(file))) kept_from = output.end_of(file.number);
    }
    std::vector<SeriesEntry> entries;
    BlockSums sums{0, 0};
    Bytes part;
    for (OutputFile file : output.series()) {
        const bool newest = file.number == output.newest().number;
        if (newest) file.identity = output.identity();
        if (file.number > 1) {
            auto front = file.base > kept_from
                             ? std::optional{sums.partial()}
                             : ANEL_TRY(read_series_front(old.files, old.folders.anel.get(), file.number));
            if (file.base == kept_from) {
                sums = BlockSums{kept_from, front.value_or(0)};
                front = sums.partial();  // even if it was unknown: the next sum must start from the same value
            }
            entries.push_back({file, front});
        }
        const std::uint64_t file_end = newest ? end : output.end_of(file.number);
        while (sums.offset() < file_end && file_end > kept_from) {
            part.resize(std::min(block_bytes, file_end - sums.offset()));
            auto got = ANEL_TRY(output.read(part, sums.offset()));
            if (got < part.size()) {
                return modified_externally("output.txt was shortened while it was repaired");
            }
            sums.add(part);
        }
    }
    ANEL_TRY(write_series(old.files, fresh.anel.get(), entries));
    return sums;
}

Result<void> make_journal(const LedgerView& old, const Folders& fresh, LedgerId id, const Output& output,
                          const LedgerEnd& end, std::uint64_t output_end) {
    const auto fresh_sums = ANEL_TRY(copy_series(old, fresh, output, output_end));
    auto sums = ANEL_TRY(read_block_sums(old.files, old.folders, fresh_sums.first_finished()));
    sums.resize(fresh_sums.first_finished());  // lost ones do not matter: the files that they were for are removed
    sums.insert(sums.end(), fresh_sums.finished().begin(), fresh_sums.finished().end());
    const auto tail = ANEL_TRY(output.tail_hash(output_end));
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
    const CheckpointMark mark{{.round = end.at.round,
                               .sequence = end.at.sequence,
                               .wall_us = end.at.wall_us,
                               .segment = {header.number},
                               .output_end = output_end,
                               .hash = end.at.hash,
                               .tail_hash = tail,
                               .rising_from = end.entry.rising_from},
                              fresh_sums.partial()};
    auto segment = ANEL_TRY(NewFile::create(old.files, fresh.journal.get(), {.kind = "repair", .what = "a segment"}));
    write_in_place(segment.fd());
    ANEL_TRY(segment.append({Segment::first_pages(header)}));
    ANEL_TRY(segment.publish(std::to_string(header.number)));
    ANEL_TRY(put_block_sums(old.files, fresh, 0, sums));
    const auto index = ANEL_TRY(hold_index(old.files, old.folders, output.newest()));
    ANEL_TRY(copy_index(old.files, old.folders, fresh, output.series(), index));
    ANEL_TRY(end.index.write(old.files, fresh));
    ANEL_TRY(adopt_index(old.files, fresh, output, end.at.round));
    return write_checkpoint(old.files, fresh, id, {.mark = mark, .snapshot = end.sessions});
}

Result<std::string> free_name(const Folders& folders) {
    for (int number = 1;; ++number) {
        std::string name = fmt::format(".anel.old-{}", number);
        if (!ANEL_TRY(is_named(folders.data.get(), name))) return name;
    }
}

Result<void> rename_folder(FileSystem& files, const Folders& folders, const std::string& from, const std::string& to) {
    if (files.rename(folders.data.get(), from.c_str(), to.c_str()) != 0) {
        return io_failure(fmt::format("rename {} to {}", from, to), errno);
    }
    return fsync_folder(files, folders.data.get(), "the data folder");
}

}  // namespace

Result<std::string> replace_ledger(const LedgerView& old, const Output& output, const LedgerEnd& end, LedgerId id) {
    const auto size = ANEL_TRY(output.size());
    auto fresh = ANEL_TRY(open_folder_to_read(old.folders.path));
    auto aside = ANEL_TRY(free_name(old.folders));
    ANEL_TRY(void_unfinished_ledger(old.files, old.folders));
    std::error_code ignored;  // what an interrupted repair left; if it cannot be removed, the next step fails
    std::filesystem::remove_all(old.folders.path / unfinished_ledger, ignored);
    ANEL_TRY(make_inner_folders(old.files, fresh, unfinished_ledger));
    // Without the keys, the ring would serve every client, even those without a key.
    ANEL_TRY(copy_keys(old.files, old.folders, fresh));
    if (id == old.file.identity().id) ANEL_TRY(copy_shared_keys(old.files, old.folders, fresh));
    ANEL_TRY(copy_readers(old.files, old.folders, fresh, end.at.sequence));
    LedgerIdentity identity = old.file.identity();
    if (id == identity.id) ANEL_TRY(copy_notes(old.files, old.folders, fresh));
    if (id != identity.id) {
        std::shift_right(identity.ancestors.begin(), identity.ancestors.end(), 1);
        identity.ancestors.front() = {identity.id, end.at.sequence};
    }
    identity.id = id;
    identity.output = output.identity();
    identity.adopted_bytes = identity.base_offset = size;
    identity.unnumbered_bytes += end.unnumbered_bytes;
    if (end.at.round.value > 0) ANEL_TRY(make_journal(old, fresh, identity.id, output, end, size));
    ANEL_TRY(LedgerFile::create(old.files, fresh, identity));
    // The program that copied the folder may have synced nothing, but the new ledger says that all of it is durable.
    if (old.files.sync_all(old.folders.data.get()) != 0) return sync_failure("the data folder", errno);
    ANEL_TRY(rename_folder(old.files, old.folders, ledger_folder, aside));
    ANEL_TRY(rename_folder(old.files, old.folders, unfinished_ledger, ledger_folder));
    return aside;
}

Result<void> finish_replacement(FileSystem& files, const Folders& folders) {
    const bool there = ANEL_TRY(is_named(folders.data.get(), ledger_folder));
    const bool complete = ANEL_TRY(is_named(folders.data.get(), fmt::format("{}/ledger", unfinished_ledger)));
    return there || !complete ? Result<void>{} : rename_folder(files, folders, unfinished_ledger, ledger_folder);
}

}  // namespace anel
