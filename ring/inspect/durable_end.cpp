#include "ring/inspect/durable_end.hpp"

#include <algorithm>

namespace anel {

Result<DurableMark> DurableEnd::look() {
    output_.forget_finished();  // files that were removed must be closed, or the disk does not get their space back
    for (int attempt = 0;; ++attempt) {
        auto found = look_once();
        const bool modified = !found && found.error().code == ErrorCode::modified_externally;
        // The output may have moved to a new file meanwhile.
        const bool moved =
            segment_ && (segment_->sealed() || segment_->header().output.number > output_.newest().number);
        if (!modified || !moved || attempt == attempts_max) return found;
    }
}

Result<DurableMark> DurableEnd::look_once() {
    ANEL_TRY(follow());
    if (!segment_) {
        return mark_;  // nothing was ever decided
    }
    ANEL_TRY(output_.follow(segment_->header().output));
    auto found = ANEL_TRY(segment_->from_earlier_boot() ? look_at_checkpoint() : look_at_words());
    found.begin = mark_.begin = ANEL_TRY(output_.begin());
    if (found.offset < mark_.offset) {
        mark_.all = found.all;
        return mark_;
    }
    // Readers must not be told of bytes that are not there.
    ANEL_TRY(output_.check(found.offset));
    mark_ = found;
    return mark_;
}

Result<void> DurableEnd::follow() {
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        if (segment_ && !segment_->sealed() && !segment_->from_earlier_boot()) return {};
        const auto wanted = segment_ ? segment_->number().next() : ANEL_TRY(find_kept_journal(view_)).newest;
        if (wanted.value == 0) return {};
        auto next = ANEL_TRY(view_.open_segment(wanted, Access::read));
        if (next) {
            segment_ = std::move(next);
            written_slots_ = 0;
            continue;
        }
        if (segment_ && !ANEL_TRY(view_.is_trimmed(segment_->number()))) return {};  // sealed, and no successor yet
        segment_.reset();  // the journal was trimmed beyond it since the last call
    }
    return failure(ErrorCode::io_failed, "the journal is trimmed faster than it can be read");
}

/// After a restart of the machine, output.txt is certain up to the last checkpoint. The rest is certain again when the
/// next segment is made.
Result<DurableMark> DurableEnd::look_at_checkpoint() const {
    auto mark = ANEL_TRY(view_.newest_mark());
    return mark ? DurableMark{.begin = 0, .offset = mark->output_end, .round = mark->round, .all = true}
                : DurableMark{};
}

Result<DurableMark> DurableEnd::look_at_words() {
    // Read in this order, because a round is decided before it is durable.
    const std::uint64_t durable = segment_->durable();
    const std::uint64_t decided = segment_->decided();
    std::uint64_t slots = std::min(durable, decided);
    // The text of a round is written before the next round is decided. But the holder may be paused before it writes
    // the last.
    if (slots > 0 && slots == decided && !ANEL_TRY(is_written(slots))) --slots;
    if (slots == 0) {
        // The gap before the first round may not be filled yet.
        return DurableMark{
            .begin = 0, .offset = segment_->header().gap_begin, .round = segment_->base_round(), .all = decided == 0};
    }
    auto at = ANEL_TRY(segment_->position_at(slots));
    return DurableMark{.begin = 0, .offset = at.output_end, .round = at.round, .all = slots == decided};
}

Result<bool> DurableEnd::is_written(std::uint64_t slot) {
    if (slot <= written_slots_) return true;
    auto record = ANEL_TRY(segment_->read(slot, record_));
    written_.resize(record.text.size());
    auto got = ANEL_TRY(output_.read(written_, record.header.output_offset));
    if (got < written_.size() || as_text(written_) != record.text) return false;
    written_slots_ = slot;
    return true;
}

}  // namespace anel
