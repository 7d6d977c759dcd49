// Finds the newest segment, no matter how long this node was paused or how many segments were trimmed in the meantime.
#include <limits>

#include "common/files/io/retry.hpp"
#include "ring/ledger/file_ledger.hpp"

namespace anel {

bool FileLedger::is_closed(const Segment& segment) const {
    // A later segment closes this one, whatever its own counters say.
    return segment.sealed() || segment.from_earlier_boot() || file_.named_segment() > segment.number();
}

Result<void> FileLedger::go_to_newest() {
    ANEL_TRY(open_newest());
    if (newest() != nullptr && handover_.needs_catch_up()) handover_.begin_catch_up(*checkpoints_, newest()->number());
    return {};
}

Result<void> FileLedger::open_newest() {
    ANEL_TRY(walk_segments());
    if (handover_.is_holding() && newest() != nullptr) {
        // We are now at the newest segment, so its last round is the latest one that could have been written before the
        // output file was opened.
        auto slots = ANEL_TRY(newest()->count_records());
        handover_.hand_over(*checkpoints_, {newest()->base_round().value + slots});
    }
    return {};
}

bool FileLedger::may_block() const {
    // Switching to a new output file requires syncs.
    return newest() == nullptr || is_closed(*newest()) || newest()->header().output.number > output_.newest().number ||
           !is_pinned_;
}

Result<void> FileLedger::refresh() {
    if (newest() == nullptr) return {};
    // Do not call go_to_newest(), which may rewrite megabytes of output. If every idle node did that, the holder's
    // syncs would be delayed.
    const auto opened = open_newest();
    // Most errors can be ignored, because the next call that needs the journal will hit them again. There are two
    // exceptions. A failed sync must never be retried, and we cannot continue without an open segment because sync()
    // needs one.
    return !opened && (newest() == nullptr || opened.error().code == ErrorCode::sync_failed) ? opened : Result<void>{};
}

Result<void> FileLedger::walk_segments() {
    while (newest() != nullptr) {
        if (!is_closed(*newest())) return {};
        // Read the latest recorded segment number first, so the search below is guaranteed to find that segment or a
        // later one.
        const SegmentNumber named = file_.named_segment();
        auto next = ANEL_TRY(view().open_segment(newest()->number().next(), Access::write));
        if (next) {
            ANEL_TRY(switch_to(std::move(next), false));
            continue;
        }
        if (newest()->status_in(folders_.journal) && !ANEL_TRY(view().is_trimmed(newest()->number()))) {
            return named > newest()->number() ? missing_segment(folders_, named) : Result<void>{};
        }
        break;  // our segment has been trimmed, or is about to be
    }
    return find_newest();
}

Result<void> FileLedger::find_newest() {
    return retry_on_race([&]() -> Result<void> {
        auto untrimmed = ANEL_TRY(find_untrimmed_journal(view()));
        if (untrimmed.newest.value == 0) {
            return newest() != nullptr ? missing_segment(folders_, newest()->number()) : Result<void>{};
        }
        auto segment = ANEL_TRY(view().open_segment(untrimmed.newest, Access::write));
        if (segment) return switch_to(std::move(segment), false);
        return try_again("the newest segment was trimmed before it could be opened");
    });
}

Result<void> FileLedger::enter_output(const Segment& segment) {
    const auto& file = segment.header().output;
    if (file.number > output_.newest().number) {
        ANEL_TRY(output_.rename_next(file));
        output_.forget_rotated();
    }
    // Open the file as early as possible, because Linux does not report write errors that occurred before the
    // descriptor was opened. If that fails, the next call tries again.
    if (!is_starting() && handover_.newest_file() < output_.newest().number)
        handover_.hold(ANEL_TRY(OutputWriter::reopen(folders_, output_.manifest())));
    return output_.show_move();
}

Result<void> FileLedger::switch_to(std::unique_ptr<Segment> segment, bool made_here) {
    const SegmentNumber number = segment->number();
    if (newest() != nullptr && newest()->number().next() == number) {
        newest()->set_final_slots(segment->header().previous_slots);
    } else {
        keep_segments(0);
    }
    // Open a separate descriptor for the sync thread as early as possible.
    auto own = ANEL_TRY(view().open_segment(number, Access::write));
    if (!own || !segment->status_in(folders_.journal)) {
        keep_segments(0);  // the segment was trimmed after we first opened it
        return find_newest();
    }
    // Do not switch output files at startup or after a reboot, because grant() may have to repair the previous file
    // first. If the switch fails because the disk is full, continue anyway. Reads do not need the new file, and the
    // next write will retry.
    auto entered = is_starting() || segment->from_earlier_boot() ? Result<void>{} : enter_output(*segment);
    if (!entered && entered.error().code != ErrorCode::disk_full) return entered;
    // A sync through `own` may not report errors for records written before it was opened, so the sync thread must
    // rewrite them (see sync_thread.hpp). Include one extra slot, because the next record may be partly written. It may
    // also start in a failed block, which goes unnoticed if the last record has only zeros there.
    std::uint64_t older = std::numeric_limits<std::uint64_t>::max();
    if (made_here) older = 0;
    else if (!is_closed(*segment)) older = ANEL_TRY(segment->count_records()) + 1;
    sync_->watch(std::move(own), older);
    for (auto& forgotten : sync_->forget_before(*segment)) {
        if (!is_starting()) checkpoints_->close(std::move(forgotten));
    }
    reservation_ = Reservation{File::Size::grows};
    segments_.emplace(number, std::move(segment));
    keep_segments(2);
    return {};
}

void FileLedger::keep_segments(std::size_t count) {
    while (segments_.size() > count) {
        auto oldest = segments_.extract(segments_.begin());
        if (!is_starting()) {
            checkpoints_->close(std::move(oldest.mapped()));
        }
    }
}

}  // namespace anel
