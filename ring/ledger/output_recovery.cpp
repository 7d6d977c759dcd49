#include "ring/ledger/output_recovery.hpp"

#include <algorithm>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/journal/spares.hpp"
#include "ring/ledger/last_block.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "ring/ledger/output/text_state.hpp"
#include "ring/ledger/output/unreadable.hpp"

namespace anel {
namespace {

/// Whether the output has other text in the place of a round's. What padding replaces has been saved already.
bool is_edited(const OutputReader& output, std::string_view text, std::uint64_t offset) {
    if (text.find_first_not_of(" \n") == text.npos) return false;
    Bytes found(text.size());
    found.resize(output.read(found, offset).value_or(0));
    return classify_text(found, text) == TextState::foreign;
}

}  // namespace

Result<void> OutputRecovery::inspect(Segment& newest) {
    may_lack_text_ = newest.from_earlier_boot() || !ANEL_TRY(has_all_text(newest));
    return {};
}

Result<void> OutputRecovery::for_each_text(SegmentNumber last, Round end, const TextVisitor& visit) {
    const auto mark = ANEL_TRY(view_.newest_mark());
    const Round after = mark ? mark->round : Round{0};
    JournalWalk walk{view_, mark ? mark->segment : SegmentNumber{1}};
    while (true) {
        auto next = walk.next();
        // Another node has trimmed the segments that we are recovering, so a newer epoch must have started.
        if (!next && next.error().code == ErrorCode::try_again) return epoch_must_end("{}", next.error().cause);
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

Result<bool> OutputRecovery::has_all_text(Segment& newest) {
    ANEL_TRY(output_.open_up_to(newest.header().output));
    // Skip the last round, because the token holder may not have written its text yet. That round is always checked
    // when a new epoch starts.
    const Round end{newest.base_round().value + std::max<std::uint64_t>(ANEL_TRY(newest.count_records()), 1) - 1};
    const ReadAt read = [this](std::span<std::byte> into, std::uint64_t at) {
        return if_unreadable(output_.read(into, at), std::size_t{0});
    };
    ReadAhead ahead;
    bool has_all = true;
    const auto compare = [&](std::string_view text, std::uint64_t offset) -> Result<void> {
        has_all = has_all && (as_text(ANEL_TRY(ahead.get(read, offset, text.size()))) == text ||
                              ANEL_TRY(output_.is_removed(ByteRange{offset, offset + text.size()})));
        return {};
    };
    auto compared = for_each_text(newest.number(), end, compare);
    if (!compared && compared.error().code != ErrorCode::epoch_must_end) return forward_error(compared);
    const LastBlock block{view_.folders, output_, ANEL_TRY(view_.newest_mark())};
    return compared && has_all && output_.is_stored_from(block.begin()).value_or(false);
}

Result<void> OutputRecovery::rewrite_output(SegmentNumber last, Round end) {
    // Pages that failed to reach the disk must be dropped from the cache, or rewriting them has no effect.
    LastBlock block{view_.folders, output_, ANEL_TRY(view_.newest_mark())};
    ANEL_TRY(block.restore_if_lost(view_.file.identity().format));
    if (!ANEL_TRY(output_.is_stored_from(block.begin()))) ANEL_TRY(block.drop_output_cache());
    return for_each_text(last, end, [this](std::string_view text, std::uint64_t offset) {
        return output_.write_if_missing(text, offset);
    });
}

Result<void> OutputRecovery::recover_previous_file(const Segment& next) {
    // If the ring has gone further, our manifest would send later rounds to the wrong file. recover_agreed_text() then
    // restores the text instead.
    const auto& file = next.header().output;
    const bool follows_ours = file.number == output_.newest().number + 1 && file.segment == next.number().value;
    if (!may_lack_text_ || !follows_ours) return {};
    return rewrite_output({next.number().value - 1}, next.base_round());
}

Result<void> OutputRecovery::recover_agreed_text(Segment& last, std::uint64_t agreed, std::uint64_t slots) {
    const auto& header = last.header();
    // Also repair the output if the segment is empty and earlier text is missing. The segment's creator may have died
    // before it called recover_last_text().
    if (may_lack_text_ || (slots == 0 && ANEL_TRY(output_.size()) < header.gap_begin)) {
        const auto certain = ANEL_TRY(view_.newest_mark()).value_or(CheckpointMark{}).output_end;
        ANEL_TRY(view_.unless_superseded(last, output_.check(certain)));
        const Round end{header.base_round + agreed};
        if (!last.from_earlier_boot()) {
            // Without a power cut, text that differs from the journal is probably somebody's edit, so keep a copy.
            ByteRange edited{UINT64_MAX, 0};
            ANEL_TRY(for_each_text(last.number(), end, [&](std::string_view text, std::uint64_t offset) {
                if (is_edited(output_, text, offset)) edited = {std::min(edited.begin, offset), offset + text.size()};
                return Result<void>{};
            }));
            if (edited.end != 0) ANEL_TRY(if_unreadable(save_discarded_text(view_.folders, output_, edited), {}));
        }
        return rewrite_output(last.number(), end);
    }
    const auto certain = slots > 0 ? ANEL_TRY(last.header_at(slots)).output_offset : header.gap_begin;
    ANEL_TRY(view_.unless_superseded(last, output_.check(certain)));
    if (slots == 0) return output_.write_filler(header.gap_begin, header.base_offset);
    if (agreed < slots) return {};
    Bytes buffer;
    return write_again(ANEL_TRY(last.read(slots, buffer)));
}

Result<void> OutputRecovery::recover_last_text(Segment& last, std::uint64_t agreed, std::uint64_t slots) {
    Bytes buffer;
    for (std::uint64_t slot = agreed + 1; slot <= slots; ++slot) {
        const auto record = ANEL_TRY(last.read(slot, buffer));
        ANEL_TRY(write_again(record));
    }
    may_lack_text_ = false;
    return {};
}

Result<void> OutputRecovery::check_not_shifted(SegmentNumber last, Round end) {
    std::optional<std::pair<std::string, std::uint64_t>> newest;
    ANEL_TRY(for_each_text(last, end, [&](std::string_view text, std::uint64_t offset) {
        if (text.find_first_not_of(" \n") != text.npos) newest = {std::string{text}, offset};
        return Result<void>{};
    }));
    const auto mark = ANEL_TRY(view_.newest_mark()).value_or(CheckpointMark{});
    const auto tail = newest || mark.tail_hash == 0 ? 0 : ANEL_TRY(output_.tail_hash(mark.output_end));
    if (newest ? !is_edited(output_, newest->first, newest->second) : tail == 0 || tail == mark.tail_hash) return {};
    return modified_externally("output.txt was edited while the ring was running", hints::repair(view_.folders.path));
}

Result<void> OutputRecovery::save(const ByteRange& range, const std::function<Result<void>()>& confirm) {
    const auto copy = ANEL_TRY(with_space_of_spares(
        view_.folders, [&] { return save_discarded_text(view_.folders, output_, range, confirm); }));
    if (copy && warn_) {
        warn_(
            std::format("removing {} without a journal record from the end of output.txt: a copy is saved in {}. This "
                        "is normal after a power or disk failure. Otherwise, another program wrote to the file: use "
                        "anel send instead",
                        plural(range.end - range.begin, "byte"), copy->string()));
    }
    return {};
}

Result<void> OutputRecovery::save_if_foreign(std::string_view text, std::uint64_t offset) {
    const auto end = std::min<std::uint64_t>(ANEL_TRY(output_.size()), offset + text.size());
    return end > offset && is_edited(output_, text, offset) ? save({offset, end}) : Result<void>{};
}

Result<void> OutputRecovery::write_first(std::string_view text, std::uint64_t offset) {
    ANEL_TRY(save_if_foreign(text, offset));
    return output_.write(text, offset);
}

Result<void> OutputRecovery::write_again(const Record& record) {
    ANEL_TRY(save_if_foreign(record.text, record.header.output_offset));
    return output_.write_if_missing(record.text, record.header.output_offset);
}

}  // namespace anel
