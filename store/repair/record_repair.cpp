#include "store/repair/record_repair.hpp"

#include <fcntl.h>

#include <cstring>

#include "common/files/io/bytes.hpp"
#include "ring/ledger/output/text_state.hpp"

namespace anel {
namespace {

/// Returns a valid replacement for the record that follows `before`, or no bytes.
Result<Bytes> find_replacement(const Segment& segment, const OutputReader& output, const Position& before,
                               const RecordSource& source) {
    Bytes damaged(record_header_bytes);
    ANEL_TRY(segment.handle().read(damaged, before.file_offset));
    const auto old = toggle_tag(decode_header(damaged), segment.header().life);
    const bool has_header = !fault_of(old, position_before(old));
    damaged.resize(has_header ? old.length : 0);
    ANEL_TRY(segment.handle().read(damaged, before.file_offset));
    if (has_header) std::memcpy(damaged.data(), &old, sizeof old);

    auto bytes = ANEL_TRY(source(before, damaged));
    if (bytes.size() < record_header_bytes) return Bytes{};
    const auto header = decode_header(bytes);
    if (fault_of(header, before) || (has_header && position_after(header, {}) != position_after(old, {})))
        return Bytes{};
    const auto record = decode_record(header, bytes);
    if (!record) return Bytes{};
    Bytes text(record->text.size());
    text.resize(ANEL_TRY(output.read(text, header.output_offset)));
    return classify_text(text, record->text) == TextState::foreign ? Bytes{} : bytes;
}

}  // namespace

Result<std::vector<RecordPatch>> plan_record_repair(const LedgerView& view, OutputReader& output,
                                                    const RecordSource& source) {
    std::vector<RecordPatch> patches;
    const auto snapshot = LedgerSnapshot::take(view, output);
    if (!snapshot) return patches;
    bool is_beyond_repair = false;
    const auto replace = [&](const Segment& segment, const Position& before, const Error& damage) -> Result<Record> {
        auto bytes = ANEL_TRY(find_replacement(segment, output, before, source));
        is_beyond_repair = bytes.empty();
        if (is_beyond_repair) return std::unexpected{damage};
        const auto header = decode_header(bytes);
        const auto tagged = toggle_tag(header, segment.header().life);
        std::memcpy(bytes.data(), &tagged, sizeof tagged);
        patches.push_back({before.round.next(), segment.number(), before.file_offset, std::move(bytes)});
        return Record{.header = header, .changes = {}, .text = {}};
    };
    auto walked = snapshot->walk_journal({.damaged = replace});
    if (!walked && !is_beyond_repair) return forward_error(walked);
    return patches;
}

Result<std::vector<Round>> repair_records(const Folders& folders, std::span<const RecordPatch> patches) {
    std::vector<Round> rounds;
    for (const auto& patch : patches) {
        const auto file = ANEL_TRY(folders.journal.open_file(std::to_string(patch.segment.value), O_RDWR));
        ANEL_TRY(file.write_durably(patch.bytes, patch.offset, "repair.write"));
        rounds.push_back(patch.round);
    }
    return rounds;
}

RecordSource text_from(const OutputReader& output) {
    return [&output](const Position&, BytesView damaged) -> Result<Bytes> {
        Bytes record{damaged.begin(), damaged.end()};
        if (record.empty()) return record;
        const auto header = decode_header(record);
        const auto text = std::span{record}.subspan(record_header_bytes + header.changes_bytes, header.text_bytes);
        ANEL_TRY(output.read(text, header.output_offset));
        return record;
    };
}

}  // namespace anel
