#include "ring/ledger/journal/untrimmed_journal.hpp"

#include <algorithm>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/retry.hpp"

namespace anel {

Result<std::optional<CheckpointMark>> LedgerView::newest_mark() const { return anel::newest_mark(folders, id()); }

Result<bool> LedgerView::is_trimmed(SegmentNumber number) const {
    const auto mark = ANEL_TRY(newest_mark());
    return mark && mark->segment > number;
}

Result<std::unique_ptr<Segment>> LedgerView::open_segment(SegmentNumber number, Access access) const {
    auto segment = Segment::open(folders, number, id(), boot, access);
    if (segment && !*segment) return nullptr;
    // The files of trimmed segments get reused, so open the file first and then check whether it was trimmed. If not,
    // we have the right file, and holding it open prevents reuse. If so, ignore any error from opening it, since it may
    // already hold another segment.
    if (ANEL_TRY(is_trimmed(number))) return nullptr;
    return segment;
}

Result<void> LedgerView::check_is_newest(const Segment& segment) const {
    // Look for the next segment before reading the checkpoint, so that we cannot miss a segment that is trimmed in
    // between.
    const bool next = ANEL_TRY(folders.journal.has(std::to_string(segment.number().next().value)));
    if (next || ANEL_TRY(is_trimmed(segment.number()))) return epoch_must_end("the ring has moved past this segment");
    return {};
}

Result<void> LedgerView::unless_superseded(const Segment& segment, Result<void> check) const {
    if (!check && check.error().code == ErrorCode::modified_externally) ANEL_TRY(check_is_newest(segment));
    return check;
}

std::unexpected<Error> missing_segment(const Folders& folders, SegmentNumber number) {
    return ledger_damaged(std::format("{}/.anel/journal/{} is missing, and is still needed for recovery",
                                      folders.path.string(), number.value),
                          hints::put_back(folders.path));
}

Result<UntrimmedJournal> find_untrimmed_journal(const LedgerView& view) {
    const Folders& folders = view.folders;
    return retry_on_race([&]() -> Result<UntrimmedJournal> {
        // Read the latest recorded segment number first, so the listing below is guaranteed to include that segment or
        // a later one.
        const auto named = view.file.named_segment();
        const auto mark = ANEL_TRY(view.newest_mark());
        const auto numbers = ANEL_TRY(folders.journal.numbers());
        UntrimmedJournal untrimmed{.mark = mark, .lowest = {}, .newest = {}};
        const std::uint64_t needed = mark ? mark->segment.value : 1;
        const std::uint64_t newest = numbers.empty() ? 0 : numbers.back();
        if (newest < std::max(named.value, mark ? needed : 0)) {
            return missing_segment(folders, {std::max(named.value, needed)});
        }
        if (newest == 0) return untrimmed;
        // Ignore segments before `needed`. They are either about to be deleted or were recreated by a node that resumed
        // after a long pause.
        std::uint64_t lowest = newest;
        while (lowest > needed && std::binary_search(numbers.begin(), numbers.end(), lowest - 1)) {
            --lowest;
        }
        untrimmed.lowest = {lowest};
        untrimmed.newest = {newest};
        if (lowest <= needed) return untrimmed;
        auto now = ANEL_TRY(view.newest_mark());
        if (now == mark && !mark && numbers.front() == lowest) {
            return ledger_damaged(std::format("the journal in {} is missing the segments before {}, and "
                                              ".anel/checkpoint has no valid checkpoint to replace them",
                                              folders.path.string(), lowest),
                                  hints::salvage(folders.path));
        }
        if (now == mark) return missing_segment(folders, {lowest - 1});
        return try_again("the journal was trimmed while it was being listed");
    });
}

Result<Segment*> JournalWalk::next() {
    if (at_newest_) return nullptr;
    segment_ = successor_ ? std::move(successor_) : ANEL_TRY(view_.open_segment(next_, Access::read));
    next_ = next_.next();
    successor_ = ANEL_TRY(view_.open_segment(next_, Access::read));
    if (segment_ && successor_) {
        segment_->set_final_slots(successor_->header().previous_slots);
        return segment_.get();
    }
    // There is no successor. Either this is the newest segment, or both it and its successor were trimmed during the
    // scan.
    if (!segment_ || ANEL_TRY(view_.is_trimmed(segment_->number()))) {
        return try_again(std::format("segment {} was trimmed during the read", next_.value - 1));
    }
    at_newest_ = true;
    return segment_.get();
}

}  // namespace anel
