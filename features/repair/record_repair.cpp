#include "features/repair/record_repair.hpp"

#include <fcntl.h>

#include <cstring>

#include "common/files/bytes.hpp"
#include "ring/ledger/output/text_state.hpp"

namespace anel {
namespace {

/// Returns whether the record that follows `before` was replaced.
Result<bool> replace_record(const LedgerView& view, const Segment& segment, const OutputReader& output,
                            const Position& before, const RecordSource& source) {
    const auto name = std::to_string(segment.number().value);
    const auto what = ".anel/journal/" + name;
    Bytes damaged(record_header_bytes);
    ANEL_TRY(read_at(segment.fd(), damaged, before.file_offset, what));
    const auto old = toggle_tag(decode_header(damaged), segment.header().life);
    const bool has_header = !fault_of(old, position_before(old));
    damaged.resize(has_header ? old.length : 0);
    ANEL_TRY(read_at(segment.fd(), damaged, before.file_offset, what));
    if (has_header) std::memcpy(damaged.data(), &old, sizeof old);

    auto bytes = ANEL_TRY(source(before, damaged));
    if (bytes.size() < record_header_bytes) return false;
    const auto header = decode_header(bytes);
    if (fault_of(header, before) || (has_header && position_after(header, {}) != position_after(old, {}))) return false;
    const auto record = decode_record(header, bytes);
    if (!record) return false;
    Bytes text(record->text.size());
    text.resize(ANEL_TRY(output.read(text, header.output_offset)));
    if (classify_text(text, record->text) == TextState::foreign) return false;

    const auto tagged = toggle_tag(header, segment.header().life);
    std::memcpy(bytes.data(), &tagged, sizeof tagged);
    const auto file = ANEL_TRY(open_existing(view.folders.journal.get(), name, O_RDWR));
    ANEL_TRY(write_durably(file.get(), bytes, before.file_offset, "repair.write", what));
    return true;
}

}  // namespace

Result<std::vector<Round>> repair_records(const LedgerView& view, const OutputReader& output,
                                          const RecordSource& source) {
    std::vector<Round> repaired;
    const auto untrimmed = find_untrimmed_journal(view).value_or(UntrimmedJournal{});
    for (JournalWalk walk{view, untrimmed.lowest}; untrimmed.newest.value != 0 && !walk.at_newest();) {
        Segment* segment = walk.next().value_or(nullptr);
        if (segment == nullptr) break;
        const auto slots = segment->final_slots().value_or(segment->durable());
        ReadAhead ahead;
        for (auto at = ANEL_TRY(segment->position_at(0)); at.slots < slots;) {
            auto record = segment->read_after(at, ahead);
            if (!record && record.error().code == ErrorCode::ledger_damaged) {
                if (!ANEL_TRY(replace_record(view, *segment, output, at, source))) return repaired;
                repaired.push_back(at.round.next());
                ahead.forget();
                record = segment->read_after(at, ahead);
            }
            at = position_after(ANEL_TRY(std::move(record)).header, at);
        }
    }
    return repaired;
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
