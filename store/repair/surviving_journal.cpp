#include "store/repair/surviving_journal.hpp"

#include <fcntl.h>

#include <algorithm>

#include "common/files/data_folder/file_header.hpp"
#include "common/reading/cursor.hpp"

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

}  // namespace anel
