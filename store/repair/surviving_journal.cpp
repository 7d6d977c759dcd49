#include "store/repair/surviving_journal.hpp"

#include <fcntl.h>

#include <algorithm>
#include <set>

#include "common/files/data_folder/file_header.hpp"
#include "common/reading/cursor.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/output/archive.hpp"

namespace anel {
namespace {

struct SegmentFile {
    std::optional<SegmentHeader> header;  ///< unset if it is damaged
    BytesView bytes;
};

/// Treats a file that fails its checks as missing. An I/O error is no proof of damage, so it is passed on.
template <class File>
Result<std::optional<File>> if_intact(Result<std::optional<File>> file) {
    if (file || file.error().code == ErrorCode::io_failed) return file;
    return std::nullopt;
}

Result<std::vector<SegmentFile>> read_segments(const Folders& folders, SurvivingJournal& journal) {
    std::vector<SegmentFile> segments;
    if (!folders.journal.valid()) return segments;
    const auto numbers = ANEL_TRY(folders.journal.numbers());
    for (const auto number : numbers) {
        const auto file = ANEL_TRY(folders.journal.open_file(std::to_string(number)));
        if (!file.valid()) continue;  // a running ring has trimmed it
        auto& bytes = journal.segments.emplace_back(ANEL_TRY(file.status()).bytes);
        ANEL_TRY(file.read(bytes, 0));
        const auto header = ANEL_TRY(read_header<SegmentHeader>(file, MappedPage::bytes));
        const bool is_intact = header.crc == crc_of_header(header);
        if (!is_intact || header.number == number)
            segments.push_back({is_intact ? std::optional{header} : std::nullopt, bytes});
        journal.newest = {number};
    }
    return segments;
}

/// Uses `.anel/ledger` unless it is damaged, or is a copy from before an adoption. The segments have the id too.
Result<void> identify(const Folders& folders, const std::vector<SegmentFile>& segments, SurvivingJournal& journal) {
    std::vector<LedgerId> ids;
    for (const auto& segment : segments) {
        if (segment.header) ids.push_back({segment.header->ledger});
    }
    const auto file = ANEL_TRY(if_intact(LedgerFile::open(folders, false)));
    if (file) {
        const auto id = file->identity().id;
        journal.has_identity = ids.empty() || std::ranges::count(ids, id) > 0 || !are_related(id, ids.back());
    }
    if (journal.has_identity) journal.identity = file->identity();
    else journal.identity.id = ids.empty() ? LedgerId{env().random()} : ids.back();
    return {};
}

/// Whether `header` can describe a record at `offset`, given that the last record that was found ends at `known`. The
/// rounds in between must fit into the bytes in between.
bool can_follow(const RecordHeader& header, std::uint64_t offset, const Position& known) {
    const std::uint64_t skipped = offset - known.file_offset;
    return header.round > known.round.value && header.round - known.round.value - 1 <= skipped / record_header_bytes &&
           header.first > known.sequence.value && header.output_offset - known.output_end <= skipped;
}

void find_records(const SegmentFile& segment, std::map<Round, SurvivingRecord>& records) {
    std::optional<Position> known;
    // A segment's last record counts only if the next segment starts after it. Without a header, the next segment can
    // therefore replace that record, but no earlier one.
    Round lowest = records.empty() ? Round{} : records.rbegin()->first;
    if (segment.header) {
        known = Segment::base_of(*segment.header);
        records.erase(records.upper_bound(known->round), records.end());
        lowest = known->round;
    }
    bool is_chained = known.has_value();
    constexpr std::uint64_t alignment = 8;
    for (auto offset = Segment::records_begin; offset + record_header_bytes <= segment.bytes.size();) {
        const auto bytes = segment.bytes.subspan(offset);
        auto header = decode_header(bytes);
        if (header.magic == record_magic && segment.header) header = toggle_tag(header, segment.header->life);
        else header.tag = 0;
        if (header.magic != record_magic || fault_of(header, position_before(header)) || header.round < lowest.value ||
            (known && !can_follow(header, offset, *known))) {
            offset += alignment;
            continue;
        }
        is_chained = is_chained && offset == known->file_offset && !fault_of(header, *known);
        auto whole = decode_record(header, bytes);
        records[{header.round}] = {header, whole ? std::optional{std::move(*whole)} : std::nullopt, is_chained,
                                   decode_keys(header, bytes)};
        known = position_after(header, {});
        known->file_offset = offset += header.length;
    }
}

}  // namespace

Result<SurvivingJournal> read_surviving_journal(const Folders& folders) {
    SurvivingJournal journal;
    const auto segments = ANEL_TRY(read_segments(folders, journal));
    ANEL_TRY(identify(folders, segments, journal));
    const auto id = journal.identity.id;
    if (folders.checkpoint.valid()) {
        journal.mark = ANEL_TRY(if_intact(newest_mark(folders, id)));
        journal.checkpoint = ANEL_TRY(if_intact(newest_checkpoint(folders, id)));
    }
    if (journal.mark) journal.newest = std::max(journal.newest, journal.mark->segment);
    for (const auto& segment : segments) {
        if (segment.header && segment.header->ledger != id.value) continue;
        if (segment.header) journal.headers.push_back(*segment.header);
        find_records(segment, journal.records);
    }
    return journal;
}

namespace {

/// Returns the length of a rotated file's text, or 0 if the file was deleted.
Result<std::uint64_t> rotated_bytes(const Folders& folders, std::uint64_t number) {
    if (const auto plain = folders.data.find(rotated_name(number))) return plain->bytes;
    const auto archive = ANEL_TRY(folders.data.open_file(archive_name(number)));
    if (!archive.valid()) return 0;
    auto reader = ANEL_TRY(ArchiveReader::open(archive, INT64_MAX));
    return ANEL_TRY(reader.end(archive)).text_bytes;
}

/// Returns the first intact entry of a file's index from this round on.
Result<std::optional<IndexEntry>> index_entry_in(const Folders& folders, const OutputFile& file, Round from) {
    auto index = ANEL_TRY(IndexReader::open(folders, file));
    const auto entry = ANEL_TRY(index.stored(from, {UINT64_MAX}));
    return entry ? std::optional{entry->as_written()} : std::nullopt;
}

/// Also finds the entry that retention has kept of a deleted file.
Result<std::optional<IndexEntry>> last_entry_in(const Folders& folders, const OutputFile& file) {
    const auto entries = count_index_entries(folders, file.number);
    return index_entry_in(folders, file, {entries == 0 ? 0 : file.base_round + entries});
}

/// Corrects a file's base round, which is too high if its own index or a later one is short. An entry's checksum covers
/// its round, so only the right round matches. Returns false if no entry is intact.
Result<bool> find_base_round(const Folders& folders, OutputFile& file) {
    constexpr std::uint64_t tries_max = 1U << 22U;
    const auto name = index_name(file.number);
    const auto index = ANEL_TRY(folders.data.open_file(name));
    if (!index.valid()) return false;
    if (ANEL_TRY(index_entry_in(folders, file, {}))) return true;
    IndexEntry first;
    ANEL_TRY(index.read(std::as_writable_bytes(std::span{&first, 1}), 0));
    for (std::uint64_t tried = 0; first.first.value != 0 && tried < std::min(tries_max, file.base_round); ++tried) {
        first.round = {file.base_round - tried};
        if (first.crc != crc_of_entry(first)) continue;
        file.base_round = first.round.value - 1;
        return true;
    }
    return false;
}

/// Places a file before `next`, using only its own text and index. Returns false if its first index entry is lost.
Result<bool> place_before(const Folders& folders, const OutputFile& next, OutputFile& file) {
    file = next;
    --file.number;
    file.base -= std::min(file.base, ANEL_TRY(rotated_bytes(folders, file.number)));
    file.base_round -= std::min(file.base_round, count_index_entries(folders, file.number));
    if (!ANEL_TRY(find_base_round(folders, file))) return false;
    const auto first = ANEL_TRY(index_entry_in(folders, file, {})).value_or(entry_before(file));
    // The length is wrong if the file is short, and the entry's offset is wrong if the file starts with filler.
    file.base = std::min(file.base, first.output_offset);
    file.base_sequence = {first.first.value - 1};
    file.begun_us = first.wall_us;
    return first.round.value == file.base_round + 1;
}

/// Moves the start of a file whose first index entry is lost back to the end of the previous file.
Result<void> extend_back(const Folders& folders, const OutputFile& previous, OutputFile& file) {
    const auto last = ANEL_TRY(last_entry_in(folders, previous));
    if (!last) return {};
    const bool has_entries = ANEL_TRY(index_entry_in(folders, file, {})).has_value();
    if (!has_entries) file.base_round = std::min(file.base_round, last->round.value);
    file.base_sequence = std::min(file.base_sequence, last->last());
    file.begun_us = std::min(file.begun_us, last->wall_us);
    return {};
}

Result<OutputFile> file_after(const Folders& folders, const OutputFile& previous) {
    OutputFile file = previous;
    ++file.number;
    file.tag = env().random();
    file.base += ANEL_TRY(rotated_bytes(folders, previous.number));
    file.base_round += count_index_entries(folders, previous.number);
    if (const auto last = ANEL_TRY(last_entry_in(folders, previous))) {
        file.base = std::max(file.base, last->output_end());
        file.base_round = std::max(file.base_round, last->round.value);
        file.base_sequence = last->last();
        file.begun_us = last->wall_us;
    }
    return file;
}

}  // namespace

std::uint64_t count_index_entries(const Folders& folders, std::uint64_t file) {
    return folders.data.size_of(index_name(file)) / offsetof(IndexEntry, round);
}

Result<Manifest> reconstruct_manifest(const Folders& folders, const SurvivingJournal& journal) {
    std::map<std::uint64_t, OutputFile> known{{1, OutputFile{}}};
    const auto entries = ANEL_TRY(intact_manifest_entries(folders.anel));
    for (const auto& file : entries) known[file.number] = file;
    for (const auto& header : journal.headers) known[header.output.number] = header.output;
    std::set<std::uint64_t> rotated;
    const auto names = ANEL_TRY(folders.data.names());
    for (const auto& name : names) {
        if (const auto number = rotated_number(name).value_or(0); number > 0) rotated.insert(number);
    }

    const OutputFile last_known = known.rbegin()->second;
    std::uint64_t newest = std::max(last_known.number, rotated.empty() ? 1 : *rotated.rbegin() + 1);
    // If a rotation was interrupted, output.txt is still the previous file.
    if (newest > 1 && newest == last_known.number && ANEL_TRY(folders.data.has(waiting_name(last_known)))) --newest;
    for (auto number = last_known.number + 1; number <= newest; ++number) {
        known[number] = ANEL_TRY(file_after(folders, known[number - 1]));
    }
    const auto first = first_manifest_entry(rotated.empty() ? newest : std::min(*rotated.begin(), newest));
    std::set<std::uint64_t> ambiguous;
    for (auto number = last_known.number - 1; number >= first && number > 0; --number) {
        if (!known.contains(number) && !ANEL_TRY(place_before(folders, known[number + 1], known[number])))
            ambiguous.insert(number);
    }
    for (auto number = ambiguous.rbegin(); number != ambiguous.rend(); ++number) {
        auto& file = known[*number];
        const auto& next = known[*number + 1];
        file.base_round = std::min(file.base_round, next.base_round);
        file.base_sequence = std::min(file.base_sequence, next.base_sequence);
        const auto& previous = known.try_emplace(*number - 1, OutputFile{.number = *number - 1}).first->second;
        ANEL_TRY(extend_back(folders, previous, file));
    }
    std::vector<OutputFile> files;
    for (auto number = first; number <= newest; ++number) files.push_back(known[number]);
    return Manifest{files};
}

Result<void> check_manifest_is_whole(const LedgerView& view, const OutputReader& output) {
    // That settles it for a running ring, which may have rotated its output since it was opened.
    if (same_file(output.identity(), output_of(view.file.identity(), output.newest()))) return {};
    const auto journal = ANEL_TRY(read_surviving_journal(view.folders));
    const auto whole = ANEL_TRY(reconstruct_manifest(view.folders, journal));
    return whole.back().number > output.newest().number ? manifest_is_cut(view.folders.path) : Result<void>{};
}

}  // namespace anel
