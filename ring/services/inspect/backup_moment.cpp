#include "ring/services/inspect/backup_moment.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>

#include "ring/ledger/output/output_writer.hpp"
#include "ring/os/durable_file.hpp"
#include "ring/os/privilege.hpp"
#include "ring/services/inspect/ledger_files.hpp"

namespace anel {
namespace {

/// Opens the text and the index of output.txt. That is the moment's newest file, or the one before while the newest
/// waits for its name. @return false: the ring may have rotated that file since, so retention may have removed it.
Result<bool> hold_newest_file(const LedgerView& view, OutputReader& output, LedgerMoment& moment) {
    const auto& file = moment.segments.back()->header().output;
    ANEL_TRY(output.open_up_to(file));
    const OutputFile held = output.newest();
    moment.index = ANEL_TRY(hold_index(view.files, view.folders, held));
    ANEL_TRY(output.open_up_to(file));
    return output.newest() == held && ANEL_TRY(find_untrimmed_journal(view)).newest == moment.segments.back()->number();
}

/// A page with these words, for the copy.
Bytes page_of(std::initializer_list<std::pair<std::size_t, std::uint64_t>> words) {
    Bytes page(MappedPage::bytes);
    for (const auto& [word, value] : words) {
        std::memcpy(page.data() + word * sizeof value, &value, sizeof value);
    }
    return page;
}

}  // namespace

Result<LedgerMoment> hold_moment(const LedgerView& view, OutputReader& output) {
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        auto untrimmed = ANEL_TRY(find_untrimmed_journal(view));
        LedgerMoment moment{
            .untrimmed = untrimmed, .checkpoint = {}, .segments = {}, .ends = {}, .index = {}, .end = {}};
        if (untrimmed.mark) {
            moment.checkpoint = ANEL_TRY(open_existing(view.files, view.folders.checkpoint.get(),
                                                       std::to_string(untrimmed.mark->round.value), O_RDONLY));
            if (!moment.checkpoint.valid()) continue;
        }
        moment.end.output_end = view.file.identity().adopted_bytes;
        if (untrimmed.newest.value == 0) return moment;
        JournalWalk walk{view, untrimmed.lowest};
        auto segment = walk.next();
        for (; segment && *segment != nullptr; segment = walk.next()) moment.segments.push_back(walk.take());
        if (!segment && segment.error().code != ErrorCode::try_again) return forward_error(segment);
        if (!segment || !ANEL_TRY(hold_newest_file(view, output, moment))) continue;
        for (const auto& one : moment.segments) moment.end = moment.ends.emplace_back(ANEL_TRY(one->tip()));
        // A file that still waited for its name may have got it since, and rounds, too.
        const bool is_held = output.newest().number == moment.segments.back()->header().output.number;
        if (is_held || moment.end.slots == 0) return moment;
    }
    return failure(ErrorCode::io_failed, "the journal is trimmed faster than it can be opened", "try again");
}

Result<void> keep_durable_rounds(LedgerMoment& moment, Round durable) {
    if (moment.segments.empty()) return {};
    Segment& newest = *moment.segments.back();
    durable = std::max({durable, moment.untrimmed.mark.value_or(CheckpointMark{}).round,
                        Round{newest.base_round().value + newest.durable()}});
    if (durable >= moment.end.round) return {};
    moment.end = moment.ends.back() = ANEL_TRY(newest.position_at(durable.value - newest.base_round().value));
    return {};
}

Manifest manifest_of(const LedgerMoment& moment, const OutputReader& output) {
    const OutputFile newest = moment.newest_file();
    auto manifest = output.manifest();
    while (manifest.back().number > newest.number) manifest.pop_back();
    if (manifest.back().number < newest.number) manifest.push_back(newest);
    return manifest;
}

mode_t rights_of(int folder, const std::string& name) {
    return status_at(folder, name.c_str()).value_or(FileStatus{}).rights;
}

Bytes words_of_copy(const Segment& segment, std::uint64_t slots) {
    return page_of({{0, slots | (segment.final_slots() ? Segment::sealed_bit : 0)}, {1, slots}});
}

Result<void> copy_checkpoint(FileSystem& files, const LedgerMoment& moment, const Folders& to) {
    if (!moment.untrimmed.mark) return {};
    const RightsFor writing{to.path};
    const auto name = std::to_string(moment.untrimmed.mark->round.value);
    return copy_whole(files, moment.checkpoint.get(), to.checkpoint.get(), name);
}

Result<void> copy_segment(FileSystem& files, const Segment& segment, const Position& end, const Folders& to) {
    const RightsFor writing{to.path};
    const auto name = std::to_string(segment.number().value);
    return copy_bytes(files, reader_of(segment.fd(), name), end.file_offset, words_of_copy(segment, end.slots),
                      to.journal.get(), name, rights_of(segment.fd(), ""));
}

Result<void> copy_output(const LedgerMoment& moment, const LedgerView& from, OutputReader& output, std::uint64_t first,
                         const Folders& to, const Progress& progress) {
    const auto manifest = manifest_of(moment, output);
    const std::uint64_t begin = std::max(ANEL_TRY(output.begin()), manifest.file(first).base);
    const std::uint64_t total = moment.end.output_end - std::min(begin, moment.end.output_end);
    std::uint64_t done = 0;
    // The newest first: if the oldest files are removed meanwhile, the copy begins later, and has no gap.
    for (auto next = manifest.end(); next != manifest.begin() && std::prev(next)->number >= first; --next) {
        const auto& one = *std::prev(next);
        const bool last = next == manifest.end();
        const auto read = [&](std::span<std::byte> into, std::uint64_t at) {
            progress("copying", done += into.size(), total);
            const RightsFor reading{from.folders.path};
            return output.read(into, one.base + at);
        };
        const std::uint64_t bytes = (last ? moment.end.output_end : next->base) - one.base;
        const bool exists = last || (!ANEL_TRY(output.is_removed(one)) && ANEL_TRY(output.size_of(one)));
        if (const auto archive = exists && !last ? output.archive_of(one) : std::nullopt) {
            const RightsFor writing{to.path};
            ANEL_TRY(copy_whole(from.files, *archive, to.data.get(), archive_name(one.number)));
            progress("copying", done += bytes, total);
        } else if (exists) {
            const auto name = last ? output_name : rotated_name(one.number);
            const auto rights = rights_of(from.folders.data.get(), last ? output_name : output.name_of(one));
            const RightsFor writing{to.path};
            ANEL_TRY(copy_bytes(from.files, read, bytes, {}, to.data.get(), name, rights));
        }
    }
    return {};
}

Result<void> complete_output(FileSystem& files, const LedgerMoment& moment, const Folders& to) {
    const RightsFor writing{to.path};
    Bytes buffer;
    Bytes found;
    // After a power cut a file may have any bytes where it was not synced.
    const bool is_after_restart = !moment.segments.empty() && moment.segments.back()->from_earlier_boot();
    for (std::size_t at = 0; const auto& segment : moment.segments) {
        const auto& end = moment.ends[at++];
        const auto& header = segment->header();
        const auto& file = header.output;
        const bool is_newest = file.number == moment.segments.back()->header().output.number;
        const auto name = is_newest ? output_name : rotated_name(file.number);
        const auto text = ANEL_TRY(open_existing(files, to.data.get(), name, O_RDWR));
        if (!text.valid()) continue;  // it is removed, or an archive
        const auto put = [&](std::string_view part, std::uint64_t offset) {
            return write_all(files, text.get(), {as_bytes(part)}, offset - file.base, "backup.write", name);
        };
        ANEL_TRY(for_each_filler(header.gap_begin, header.base_offset, put));
        const Round synced = moment.untrimmed.mark.value_or(CheckpointMark{}).round;
        for (auto slot = std::max(synced.value, header.base_round) - header.base_round + 1; slot <= end.slots; ++slot) {
            const auto record = ANEL_TRY(segment->read(slot, buffer));
            const std::uint64_t offset = record.header.output_offset;
            found.resize(record.text.size());
            found.resize(ANEL_TRY(read_at(text.get(), found, offset - file.base, name)));
            if (as_text(found) == record.text) continue;
            if (is_after_restart || record.header.round == moment.end.round.value || is_torn_copy(found, record.text)) {
                ANEL_TRY(put(record.text, offset));
            }
        }
        if (files.fdatasync(text.get()) != 0) return sync_failure(name, errno);
    }
    return {};
}

Result<void> copy_rest(const LedgerMoment& moment, const LedgerView& from, const Folders& to) {
    ANEL_TRY(copy_side_files(from, to, CopyPurpose::backup, moment.end.sequence));
    const Bytes words = page_of({{LedgerFile::named_segment_word, moment.untrimmed.newest.value}});
    const auto read = reader_of(from.file.fd(), "ledger");
    const RightsFor writing{to.path};
    return copy_bytes(from.files, read, 2 * MappedPage::bytes, words, to.anel.get(), "ledger",
                      rights_of(from.file.fd(), ""));
}

}  // namespace anel
