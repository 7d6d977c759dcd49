#include "features/backup/ledger_snapshot.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>

#include "common/files/durable_file.hpp"
#include "common/files/privilege.hpp"
#include "features/repair/ledger_files.hpp"
#include "ring/ledger/output/output_writer.hpp"
#include "ring/ledger/output/text_state.hpp"

namespace anel {
namespace {

/// Opens output.txt and its index. If a rotation is in progress, output.txt may still be the file that precedes
/// snapshot.newest_file(). Returns false if another rotation may have happened during the call, because retention could
/// then have deleted the files before we opened them.
Result<bool> hold_newest_file(const LedgerView& view, OutputReader& output, LedgerSnapshot& snapshot) {
    const auto& file = snapshot.segments.back()->header().output;
    ANEL_TRY(output.open_up_to(file));
    const OutputFile held = output.newest();
    snapshot.index = ANEL_TRY(hold_index(view.folders, held));
    ANEL_TRY(output.open_up_to(file));
    return output.newest() == held &&
           ANEL_TRY(find_untrimmed_journal(view)).newest == snapshot.segments.back()->number();
}

}  // namespace

Result<LedgerSnapshot> take_snapshot(const LedgerView& view, OutputReader& output) {
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        auto untrimmed = ANEL_TRY(find_untrimmed_journal(view));
        LedgerSnapshot snapshot{
            .untrimmed = untrimmed, .checkpoint = {}, .segments = {}, .ends = {}, .index = {}, .end = {}};
        if (untrimmed.mark) {
            snapshot.checkpoint = ANEL_TRY(
                open_existing(view.folders.checkpoint.get(), std::to_string(untrimmed.mark->round.value), O_RDONLY));
            if (!snapshot.checkpoint.valid()) continue;
        }
        snapshot.end.output_end = view.file.identity().adopted_bytes;
        if (untrimmed.newest.value == 0) return snapshot;
        JournalWalk walk{view, untrimmed.lowest};
        auto segment = walk.next();
        for (; segment && *segment != nullptr; segment = walk.next()) snapshot.segments.push_back(walk.take());
        if (!segment && segment.error().code != ErrorCode::try_again) return forward_error(segment);
        if (!segment || !ANEL_TRY(hold_newest_file(view, output, snapshot))) continue;
        for (const auto& one : snapshot.segments) snapshot.end = snapshot.ends.emplace_back(ANEL_TRY(one->tip()));
        // Retry if a rotation has finished in the meantime and the snapshot includes rounds in the new file, which we
        // have not opened.
        const bool is_held = output.newest().number == snapshot.segments.back()->header().output.number;
        if (is_held || snapshot.end.slots == 0) return snapshot;
    }
    return failure(ErrorCode::io_failed, "the journal is trimmed faster than it can be opened", "try again");
}

Result<void> keep_durable_rounds(LedgerSnapshot& snapshot, Round durable) {
    if (snapshot.segments.empty()) return {};
    Segment& newest = *snapshot.segments.back();
    durable = std::max({durable, snapshot.untrimmed.mark.value_or(CheckpointMark{}).round,
                        Round{newest.base_round().value + newest.durable()}});
    if (durable >= snapshot.end.round) return {};
    snapshot.end = snapshot.ends.back() = ANEL_TRY(newest.position_at(durable.value - newest.base_round().value));
    return {};
}

Manifest manifest_of(const LedgerSnapshot& snapshot, const OutputReader& output) {
    const OutputFile newest = snapshot.newest_file();
    auto manifest = output.manifest();
    while (manifest.back().number > newest.number) manifest.pop_back();
    if (manifest.back().number < newest.number) manifest.push_back(newest);
    return manifest;
}

Result<void> copy_checkpoint(const LedgerSnapshot& snapshot, const Folders& to) {
    if (!snapshot.untrimmed.mark) return {};
    const PermissionsFor writing{to.path};
    const auto name = std::to_string(snapshot.untrimmed.mark->round.value);
    return copy_whole(snapshot.checkpoint.get(), to.checkpoint.get(), name);
}

Result<void> copy_segment(const Segment& segment, const Position& end, const Folders& to) {
    const PermissionsFor writing{to.path};
    const auto name = std::to_string(segment.number().value);
    return copy_bytes(reader_of(segment.fd(), name), end.file_offset, counter_page_for(segment, end.slots),
                      to.journal.get(), name, permissions_of(segment.fd(), ""));
}

Result<void> copy_output(const LedgerSnapshot& snapshot, const LedgerView& from, OutputReader& output,
                         std::uint64_t first, const Folders& to, const Progress& progress) {
    const auto manifest = manifest_of(snapshot, output);
    const std::uint64_t begin = std::max(ANEL_TRY(output.begin()), manifest.file(first).base);
    const std::uint64_t total = snapshot.end.output_end - std::min(begin, snapshot.end.output_end);
    std::uint64_t done = 0;
    // Copy the newest file first. If retention deletes files while we copy, the backup then lacks only the oldest files
    // and has no gap in the middle.
    for (auto next = manifest.end(); next != manifest.begin() && std::prev(next)->number >= first; --next) {
        const auto& one = *std::prev(next);
        const bool last = next == manifest.end();
        const auto read = [&](std::span<std::byte> into, std::uint64_t at) {
            progress("copying", done += into.size(), total);
            const PermissionsFor reading{from.folders.path};
            return output.read(into, one.base + at);
        };
        const std::uint64_t bytes = (last ? snapshot.end.output_end : next->base) - one.base;
        const bool exists = last || (!ANEL_TRY(output.is_removed(one)) && ANEL_TRY(output.size_of(one)));
        if (const auto archive = exists && !last ? output.archive_of(one) : std::nullopt) {
            const PermissionsFor writing{to.path};
            ANEL_TRY(copy_whole(*archive, to.data.get(), archive_name(one.number)));
            progress("copying", done += bytes, total);
        } else if (exists) {
            const auto name = last ? output_name : rotated_name(one.number);
            const auto permissions = permissions_of(from.folders.data.get(), last ? output_name : output.name_of(one));
            const PermissionsFor writing{to.path};
            ANEL_TRY(copy_bytes(read, bytes, {}, to.data.get(), name, permissions));
        }
    }
    return {};
}

Result<void> complete_output(const LedgerSnapshot& snapshot, const Folders& to) {
    const PermissionsFor writing{to.path};
    Bytes buffer;
    Bytes found;
    const bool is_after_reboot = !snapshot.segments.empty() && snapshot.segments.back()->from_earlier_boot();
    for (std::size_t at = 0; const auto& segment : snapshot.segments) {
        const auto& end = snapshot.ends[at++];
        const auto& header = segment->header();
        const auto& file = header.output;
        const bool is_newest = file.number == snapshot.segments.back()->header().output.number;
        const auto name = is_newest ? output_name : rotated_name(file.number);
        const auto text = ANEL_TRY(open_existing(to.data.get(), name, O_RDWR));
        if (!text.valid()) continue;  // the file was deleted or compressed
        const auto put = [&](std::string_view part, std::uint64_t offset) {
            return write_all(text.get(), {as_bytes(part)}, offset - file.base, "backup.write", name);
        };
        ANEL_TRY(for_each_filler(header.gap_begin, header.base_offset, put));
        const Round synced = snapshot.untrimmed.mark.value_or(CheckpointMark{}).round;
        for (auto slot = std::max(synced.value, header.base_round) - header.base_round + 1; slot <= end.slots; ++slot) {
            const auto record = ANEL_TRY(segment->read(slot, buffer));
            const std::uint64_t offset = record.header.output_offset;
            found.resize(record.text.size());
            found.resize(ANEL_TRY(read_at(text.get(), found, offset - file.base, name)));
            const PendingRewrite pending{.is_last_round = record.header.round == snapshot.end.round.value,
                                         .is_after_reboot = is_after_reboot};
            if (classify_text(found, record.text, pending) == TextState::unwritten) ANEL_TRY(put(record.text, offset));
        }
        if (sys::fdatasync(text.get()) != 0) return sync_failure(name, errno);
    }
    return {};
}

Result<void> copy_rest(const LedgerSnapshot& snapshot, const LedgerView& from, const Folders& to) {
    ANEL_TRY(copy_side_files(from, to, CopyPurpose::backup, snapshot.end.sequence));
    const Bytes counters = counter_page({{LedgerFile::named_segment_counter, snapshot.untrimmed.newest.value}});
    const auto read = reader_of(from.file.fd(), "ledger");
    const PermissionsFor writing{to.path};
    return copy_bytes(read, 2 * MappedPage::bytes, counters, to.anel.get(), "ledger",
                      permissions_of(from.file.fd(), ""));
}

}  // namespace anel
