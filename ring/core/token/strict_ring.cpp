#include "ring/core/token/strict_ring.hpp"

#include <utility>

namespace anel {

void StrictRing::reset() {
    is_wanted_ = false;
    keep_until_.reset();
    kept_ = {};
}

// --- receive ---------------------------------------------------------------------------------------

void StrictRing::token_arrived() {
    wait_.served();
    if (token_->open) kept_.put_back(*token_->open);
    if (rounds_.apply_results()) serve();
}

/// Decides what to do with the token.
void StrictRing::serve() {
    if (token_->open && token_->open->candidate == self()) {
        round_returned();
    } else if (token_->open) {
        vote();
        forward();
    } else if (!token_->closed.empty()) {
        // Another member's result is passing. A round that began during an ack lap would miss the clients that are only
        // just being acked, and the clients would form two groups that take turns.
        if (rounds_.is_needed() && !is_ack_lap()) open_round();
        else forward();
    } else if (has_work()) {
        open_round();
    } else {
        token_.rest();
    }
}

// --- bid and vote ----------------------------------------------------------------------------------

void StrictRing::open_round() {
    rounds_.open();
    vote();
    forward();
}

/// A member bids only once in a round, but votes whenever the token passes.
void StrictRing::vote() {
    rounds_.bid();
    auto& open = *token_->open;
    // A full token takes no new candidate. Otherwise, a slow clock would always win, and the winner's successor could
    // fill every token before it reached the member that is waiting for room.
    if (!open.full && beats_candidate()) {
        open.candidate = self();
        open.votes = 0;
    }
    open.votes |= bit_of(self());
    wait_.holder_is(open.candidate);
}

/// The earlier timestamp wins, and a tie goes to the lower id, just as when the messages are sorted.
bool StrictRing::beats_candidate() const {
    const auto& open = *token_->open;
    const auto ours = open.earliest_of(self());
    const auto theirs = open.earliest_of(open.candidate);
    return ours && (!theirs || std::pair{*ours, self()} < std::pair{*theirs, open.candidate});
}

// --- write -----------------------------------------------------------------------------------------

/// Handles a round that has made a whole lap with this node as its candidate.
void StrictRing::round_returned() {
    if (!rounds_.check_votes()) return;
    if (token_->open->bids.empty() && !context_.round_is_due()) {
        token_->open.reset();  // there is nothing to write, and the votes expire with their round
        serve();
    } else if (auto finished = rounds_.close()) {
        round_finished(std::move(*finished));
    }
}

void StrictRing::round_finished(FinishedRound finished) {
    // Under heavy load, the token leaves at once, so that the members take turns and the sync overlaps the next round.
    const bool is_busy = finished.round.full || (finished.was_shared && finished.was_large);
    if (is_busy || token_.is_solo() || !token_->closed.back().result) return forward();
    keep_until_ = context_.now.steady + context_.config.timing.keep_result;
    if (!finished.was_shared) token_.rest();
}

/// Tells the bidders that they may ack: on the token if it has waited for this sync, and otherwise directly.
void StrictRing::became_durable(Round round) {
    const auto bidders = rounds_.became_durable(round);
    if (keep_until_ && !token_.is_resting() && round >= context_.tip.round) {
        token_->closed.back().durable = true;
        forward();
        is_wanted_ = true;  // nobody sends a wake after an ack lap
    } else {
        for (const auto member : bidders) context_.send(member, DurableNotice{round, view_.epoch, {}});
    }
}

// --- forward ---------------------------------------------------------------------------------------

void StrictRing::advance() {
    if (token_.is_resting() && has_work()) open_round();
    else if (keep_until_ && context_.now.steady >= *keep_until_) forward();
}

std::optional<Instant> StrictRing::next_wakeup() const {
    auto soonest = keep_until_;
    if (token_.is_resting()) sooner(soonest, context_.check_file_at());
    return soonest;
}

void StrictRing::forward() {
    reset();
    if (token_->open && token_->open->candidate == self() && !token_.is_solo())
        kept_.keep(*token_->open, context_.config.kept_bid_bytes);
    wait_.token_left(*token_.held(), will_return());
    token_.forward();
    if (token_.is_solo()) serve();
}

/// Returns true if the token will come back promptly, so that this node need not send a wake for new messages.
bool StrictRing::will_return() const {
    if (!token_->open) return is_ack_lap();
    const auto& open = *token_->open;
    return open.candidate == self() || open.full || open.is_shared();
}

}  // namespace anel
