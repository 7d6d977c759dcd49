// Writes to the output what the journal has and the output lacks. Text is synced only with a checkpoint, so the page
// cache may lose any of it. And a holder may die between its record and its text.
//
// No candidate writes the text of a round that another one may leave out. For example, node 1 has sealed segment 8 and
// counts 6 records. Then a holder that was paused writes a seventh, and node 2 counts 7. Only the one that names
// segment 9 is right, so node 2 writes the text of the seventh round after it has done that.
#include <algorithm>

#include "ring/ledger/file_ledger.hpp"
#include "ring/os/errors.hpp"

namespace anel {

Result<void> FileLedger::for_each_text(SegmentNumber last, Round end, const TextVisitor& visit) {
    const auto mark = ANEL_TRY(view().newest_mark());
    const Round after = mark ? mark->round : Round{0};
    JournalWalk walk{view(), mark ? mark->segment : SegmentNumber{1}};
    while (true) {
        auto next = walk.next();
        // A checkpoint has trimmed what this node is recovering, so the ring has moved on without it.
        if (!next && next.error().code == ErrorCode::try_again) return fenced("{}", next.error().cause);
        Segment* segment = ANEL_TRY(std::move(next));
        if (segment == nullptr || segment->number() > last) return {};
        const auto& header = segment->header();
        ANEL_TRY(for_each_filler(header.gap_begin, header.base_offset, visit));
        const std::uint64_t slots =
            std::min(segment->final_slots().value_or(UINT64_MAX), end.value - header.base_round);
        const std::uint64_t done = std::max(after.value, header.base_round) - header.base_round;
        ReadAhead ahead;
        for (auto at = ANEL_TRY(segment->position_at(std::min(done, slots))); at.slots < slots;) {
            const auto record = ANEL_TRY(segment->read_after(at, ahead));
            at = position_after(record.header, at);
            ANEL_TRY(visit(record.text, record.header.output_offset));
        }
    }
}

Result<bool> FileLedger::has_all_text() {
    ANEL_TRY(output_.open_up_to(newest()->header().output));
    // A living holder may be about to write the last round, and each grant checks that one anyway.
    const Round end{newest()->base_round().value + std::max<std::uint64_t>(ANEL_TRY(newest()->count_records()), 1) - 1};
    const ReadAt read = [this](std::span<std::byte> into, std::uint64_t at) { return output_.read(into, at); };
    ReadAhead ahead;
    bool has_all = true;
    const auto compare = [&](std::string_view text, std::uint64_t offset) -> Result<void> {
        has_all = has_all && (as_text(ANEL_TRY(ahead.get(read, offset, text.size()))) == text ||
                              ANEL_TRY(output_.is_removed(ByteRange{offset, offset + text.size()})));
        return {};
    };
    auto compared = for_each_text(newest()->number(), end, compare);
    if (!compared && compared.error().code != ErrorCode::fenced) return forward_error(compared);
    return compared && has_all && output_.is_stored_from(ANEL_TRY(checkpointed_bytes())).value_or(false);
}

Result<std::uint64_t> FileLedger::checkpointed_bytes() const {
    const auto mark = ANEL_TRY(view().newest_mark());
    return mark ? mark->output_end : 0;
}

Result<void> FileLedger::rewrite_output(SegmentNumber last, Round end) {
    // Text that is only in the page cache has to go from there before a write can help.
    const auto from = ANEL_TRY(checkpointed_bytes());
    if (!ANEL_TRY(output_.is_stored_from(from))) ANEL_TRY(output_.drop_cache_from(from));
    return for_each_text(last, end, [this](std::string_view text, std::uint64_t offset) {
        return output_.write_if_missing(text, offset);
    });
}

Result<void> FileLedger::rotate_output(const Segment& next) {
    if (!may_lack_text_ || next.header().output.number <= output_.newest().number) return {};
    return rewrite_output({next.number().value - 1}, next.base_round());
}

Result<void> FileLedger::recover_agreed_text(Segment& last, std::uint64_t agreed, std::uint64_t slots) {
    const auto& header = last.header();
    // The node that made an empty segment may not have got to recover_last_text().
    if (may_lack_text_ || (slots == 0 && ANEL_TRY(output_.size()) < header.gap_begin)) {
        const auto certain = ANEL_TRY(checkpointed_bytes());
        ANEL_TRY(fenced_if_slept(last, output_.check(certain)));
        return rewrite_output(last.number(), {header.base_round + agreed});
    }
    const auto certain = slots > 0 ? ANEL_TRY(last.header_at(slots)).output_offset : header.gap_begin;
    ANEL_TRY(fenced_if_slept(last, output_.check(certain)));
    if (slots == 0) return output_.write_filler(header.gap_begin, header.base_offset);
    if (agreed < slots) return {};
    const auto record = ANEL_TRY(last.read(slots, buffer_));
    return output_.write_if_missing(record.text, record.header.output_offset);
}

Result<void> FileLedger::recover_last_text(Segment& last, std::uint64_t agreed, std::uint64_t slots) {
    for (std::uint64_t slot = agreed + 1; slot <= slots; ++slot) {
        const auto record = ANEL_TRY(last.read(slot, buffer_));
        ANEL_TRY(output_.write_if_missing(record.text, record.header.output_offset));
    }
    may_lack_text_ = false;
    return {};
}

}  // namespace anel
