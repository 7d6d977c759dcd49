#include "common/reading/tailer.hpp"

#include <algorithm>
#include <utility>

#include "common/base/try.hpp"

namespace anel {
namespace {

/// Small enough for a batch to stay in the CPU cache between verification and use.
constexpr std::size_t batch_bytes = 256 * 1024;

}  // namespace

ReadResult<bool> Tailer::start(std::chrono::milliseconds wait) {
    auto started = find_start(wait);
    const auto* given = std::get_if<Cursor>(&selection_.start);
    if (started || !start_again_if_inherited(started.error(), given != nullptr ? *given : cursor_)) return started;
    return find_start(wait);
}

bool Tailer::start_again_if_inherited(const ReadError& error, Cursor cursor) {
    if (!error.is_inherited(cursor)) return false;
    cursor.ledger = {};
    selection_.start = cursor;
    has_bounds_ = is_started_ = false;
    return true;
}

ReadResult<bool> Tailer::find_start(std::chrono::milliseconds wait) {
    // Verify the cursor before asking for the bounds. During verification, the source fails over if its node belongs to
    // another ring. This ensures that we get the bounds from the right ring.
    if (const auto* given = std::get_if<Cursor>(&selection_.start); given != nullptr && !has_bounds_) {
        if (!ANEL_TRY(check(*given, wait))) return false;
    }
    if (!has_bounds_) {
        const auto found = ANEL_TRY(source_.find(selection_.search, wait));
        if (!found) return false;
        has_bounds_ = true;
        seek_in(bounds_ = *found);
        // Verify the cursor again, because find() reloads the ledger, which may have been rolled back in the meantime.
        is_started_ = false;
    }
    return check(cursor_, wait);
}

ReadResult<bool> Tailer::check(const Cursor& cursor, std::chrono::milliseconds wait) {
    if (is_started_) return true;
    const auto checked = ANEL_TRY(source_.read(cursor, 0, wait));
    if (checked) cursor_ = checked->next;
    return is_started_ = checked.has_value();
}

void Tailer::seek_in(const Bounds& bounds) {
    const auto& search = selection_.search;
    last_ = selection_.last;
    // A follower also stops there if the ledger has passed `until`, because a filter may hide the late rounds from take().
    if (!selection_.follow || (search.until != 0 && bounds.last < bounds.end))
        last_ = std::min(last_.value_or(bounds.last), bounds.last);
    const bool names_start = search.since != 0 || search.offset != 0;
    const auto before = [&](Sequence first) {
        return Cursor{bounds.ledger, {(names_start ? std::max(first, bounds.first) : first).value - 1}, 0};
    };
    cursor_ = std::visit(Overloaded{[&](Selection::Oldest) {
                                        // Do not skip ahead if the whole requested range was deleted, because the
                                        // reader must get an error.
                                        const bool is_past = search.until != 0 && bounds.last < bounds.oldest;
                                        wants_oldest_ = !names_start && !is_past;
                                        return before(wants_oldest_ ? bounds.oldest : bounds.first);
                                    },
                                    [&](Selection::End) { return before(bounds.end.next()); },
                                    [&](Sequence first) { return before(first); },  //
                                    [&](const Cursor&) { return cursor_; }},
                         selection_.start);
}

ReadResult<std::span<const RoundText>> Tailer::next(std::chrono::milliseconds wait) {
    rounds_.clear();
    has_caught_up_ = false;
    if (!ANEL_TRY(start(wait)) || is_done()) return rounds_;
    if (!removed_) {
        auto batch = source_.read(cursor_, batch_bytes, wait);
        if (!batch && start_again_if_inherited(batch.error(), cursor_)) return rounds_;
        if (batch || batch.error().fault != ReadFault::removed || !wants_oldest_) {
            if (const auto answer = ANEL_TRY(std::move(batch))) take(*answer);
            return rounds_;
        }
        removed_ = batch.error();
    }
    // The next message has been deleted. If retention has just deleted the oldest file, continue from the new oldest
    // message. Otherwise, a file is missing from the middle of the output, so report the error.
    const auto now = ANEL_TRY(source_.find({}, wait));
    if (!now) return rounds_;
    auto removed = *std::exchange(removed_, std::nullopt);
    if (now->oldest <= cursor_.sequence.next()) return std::unexpected{std::move(removed)};
    cursor_ = {cursor_.ledger, {now->oldest.value - 1}, 0};
    return rounds_;
}

void Tailer::take(const ReadBatch& batch) {
    has_caught_up_ = batch.next.sequence >= batch.end;
    if (batch.rounds.empty()) cursor_ = batch.next;
    if (cursor_.sequence > bounds_.end) wants_oldest_ = false;  // a filter has skipped new messages
    for (const auto& whole : batch.rounds) {
        const bool is_late = selection_.search.is_late(whole.wall_us);
        // Stop at a round whose time is after `until`, but only if it comes after the last match. If a clock was wrong,
        // such a round can also appear between two matching rounds.
        if (is_late && whole.first > bounds_.last) last_ = cursor_.sequence;
        if (is_done()) return;
        const auto round = last_ ? whole.front(last_->value - cursor_.sequence.value) : whole;
        cursor_ = {batch.next.ledger, round.last(), round.hash};
        wants_oldest_ = false;
        if (selection_.without_gaps || (!is_late && !selection_.search.is_early(round.wall_us)))
            rounds_.push_back(round);
    }
}

}  // namespace anel
