// Finds the newest segment, however long this node was paused and whatever was trimmed meanwhile. (The journal
// is trimmed when a checkpoint removes the segments that it covers.)
#include <limits>

#include "ring/ledger/file_ledger.hpp"

namespace anel {

bool FileLedger::is_closed(const Segment& segment) const {
    // A node of release 1.0 does not sync its seal, so the page cache may lose it.
    return segment.sealed() || segment.from_earlier_boot() || file_.named_segment() > segment.number();
}

Result<void> FileLedger::go_to_newest() {
    ANEL_TRY(open_newest());
    if (newest() != nullptr && std::exchange(must_catch_up_, false)) checkpoints_->begin_catch_up(newest()->number());
    return {};
}

Result<void> FileLedger::open_newest() {
    ANEL_TRY(walk_segments());
    if (newer_output_ && newest() != nullptr) {
        // No segment follows this one now. So what was written before the descriptor was opened belongs to rounds up to
        // here.
        auto slots = ANEL_TRY(newest()->count_records());
        newer_output_->opened_before({newest()->base_round().value + slots});
        checkpoints_->take_output(std::move(*std::exchange(newer_output_, std::nullopt)));
        must_catch_up_ = true;
    }
    return {};
}

bool FileLedger::may_block() const {
    // Moving on to a new file of the output takes syncs.
    return newest() == nullptr || is_closed(*newest()) || newest()->header().output.number > output_.newest().number ||
           !is_pinned_;
}

Result<void> FileLedger::refresh() {
    if (newest() == nullptr) return {};
    // Not go_to_newest(): all idle nodes would write the same megabytes again, and the holder's syncs would wait.
    const auto opened = open_newest();
    // The next call that needs the journal meets most errors again. But a failed sync must not be retried, and
    // sync() needs a segment.
    return !opened && (newest() == nullptr || opened.error().code == ErrorCode::sync_failed) ? opened : Result<void>{};
}

Result<void> FileLedger::walk_segments() {
    while (newest() != nullptr) {
        if (!is_closed(*newest())) return {};
        const SegmentNumber named = file_.named_segment();  // read first, so the search below has to find it
        auto next = ANEL_TRY(view().open_segment(newest()->number().next(), Access::write));
        if (next) {
            ANEL_TRY(switch_to(std::move(next), false));
            continue;
        }
        if (newest()->status_in(folders_.journal.get()) && !ANEL_TRY(view().is_trimmed(newest()->number()))) {
            return named > newest()->number() ? missing_segment(folders_, named) : Result<void>{};
        }
        break;  // it was trimmed meanwhile, or is about to be
    }
    return find_newest();
}

Result<void> FileLedger::find_newest() {
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        auto untrimmed = ANEL_TRY(find_untrimmed_journal(view()));
        if (untrimmed.newest.value == 0) {
            return newest() != nullptr ? missing_segment(folders_, newest()->number()) : Result<void>{};
        }
        auto segment = ANEL_TRY(view().open_segment(untrimmed.newest, Access::write));
        if (segment) return switch_to(std::move(segment), false);
    }
    return failure(ErrorCode::io_failed, "the journal changes faster than it can be listed");
}

Result<void> FileLedger::enter_output(const Segment& segment) {
    const auto& file = segment.header().output;
    if (file.number <= output_.newest().number) return output_.show_move();
    ANEL_TRY(output_.rename_next(file));
    output_.forget_rotated();
    if (!checkpoints_) return output_.show_move();
    // Opened as soon as we know of the file, because a descriptor misses write errors from before it was opened.
    auto own = ANEL_TRY(OutputWriter::reopen(files_, folders_));
    if (newer_output_) {
        newer_output_->take(std::move(own));
    } else {
        newer_output_ = std::move(own);
    }
    return output_.show_move();
}

Result<void> FileLedger::switch_to(std::unique_ptr<Segment> segment, bool made_here) {
    const SegmentNumber number = segment->number();
    if (newest() != nullptr && newest()->number().next() == number) {
        newest()->set_final_slots(segment->header().previous_slots);
    } else {
        keep_segments(0);
    }
    // The sync thread gets a descriptor of its own, opened as soon as we know of the segment.
    auto own = ANEL_TRY(view().open_segment(number, Access::write));
    if (!own || !segment->status_in(folders_.journal.get())) {
        keep_segments(0);  // trimmed between the two opens
        return find_newest();
    }
    // If the disk is full, the next write tries again; reading needs no new file. At the start the previous file may be
    // torn, and then a grant has to write it again first.
    auto entered = !checkpoints_ || segment->from_earlier_boot() ? Result<void>{} : enter_output(*segment);
    if (!entered && entered.error().code != ErrorCode::disk_full) return entered;
    // Records that are older than `own` are written again before its first sync counts (sync_thread.hpp). For example,
    // with 7 records that is up to slot 8, whose record may be half written.
    std::uint64_t older = std::numeric_limits<std::uint64_t>::max();
    if (made_here) older = 0;
    else if (!is_closed(*segment)) older = ANEL_TRY(segment->count_records()) + 1;
    sync_->watch(std::move(own), older);
    for (auto& forgotten : sync_->forget_before(*segment)) {
        if (checkpoints_) checkpoints_->close(std::move(forgotten));
    }
    reservation_ = Reservation{Reservation::FileSize::grows};
    segments_.emplace(number, std::move(segment));
    keep_segments(2);
    return {};
}

void FileLedger::keep_segments(std::size_t count) {
    while (segments_.size() > count) {
        auto oldest = segments_.extract(segments_.begin());
        if (checkpoints_) {
            checkpoints_->close(std::move(oldest.mapped()));
        }
    }
}

}  // namespace anel
