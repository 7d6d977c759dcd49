#include "ring/core/token/shortcuts/fast_ring.hpp"

#include "common/base/assert.hpp"

namespace anel {

void FastRing::reset() {
    woken_by_ = 0;
    direct_ = {};
    handover_ = {};
    gathering_.end();
    hint_.begin(view_.coordinator);
}

// --- a lap -----------------------------------------------------------------------------------------

void FastRing::token_arrived() {
    const bool was_asked_for = wait_.is_for_clients();
    if (wait_.will_return()) woken_by_ = 0;  // it left with bids, and their result gives every member a turn
    wait_.served();
    for (const auto& round : token_->closed) {
        if (round.result && round.result->round > context_.tip.round) hint_.round_of(round.writer, context_.now.steady);
    }
    if (!rounds_.apply_results()) return;
    // A member that asked for the token opens a round even if its messages are written by now, so that the token comes
    // to rest there. This completes a handover.
    if (was_asked_for && !token_->open) open_round();
    else serve();
}

void FastRing::serve() {
    if (token_->open && token_->open->candidate == self()) round_returned();
    else if (token_->open) vote();
    else if (has_work()) open_round();
    else if (token_->closed.empty()) token_.rest();
    else forward();  // some members have not seen these results yet
}

void FastRing::open_round() {
    direct_.forget_copies();
    woken_by_ = 0;
    rounds_.open();
    forward();
}

void FastRing::vote() {
    direct_.forget_copies();
    wait_.holder_is(token_->open->candidate);
    rounds_.bid();
    token_->open->votes |= bit_of(self());
    // If some of our requests did not fit, ask to open a later round, because the opener is allowed a larger bid.
    if (context_.config.remote_ledger && clients_.has_work()) token_->open->full = true;
    forward();
}

void FastRing::forward() {
    gathering_.end();
    // A round with messages will send its result around, so we need not ask for the token again.
    wait_.token_left(*token_.held(), token_->open && !token_->open->bids.empty());
    token_.forward();
    if (token_.is_solo()) serve();
}

// --- the holder ------------------------------------------------------------------------------------

/// If there is nothing to write, the token rests with the round still open, so that its votes can be used later.
void FastRing::round_returned() {
    if (!rounds_.check_votes()) return;
    if (has_bids_here() || !token_->open->bids.empty()) return bid_and_close();
    if (!has_work() && token_->closed.empty()) return token_.rest();
    token_->open.reset();
    serve();
}

void FastRing::advance() {
    const bool must_deliver = keeps_results() && context_.now.steady >= standing_.deliver_at();
    if (!token_.is_resting() || (!has_work() && !must_deliver)) return;
    if (!token_->open || !has_bids_here()) open_round();
    else if (waits_for_sync()) gathering_.end();  // its acks start a new wait
    else if (!gathering_.waits(clients_.pending_bytes(), context_.now.steady)) bid_and_close();
}

/// Only our own clients are held back. A remote ledger needs no such wait, because the token waits for each append.
bool FastRing::waits_for_sync() const {
    const bool is_syncing = !context_.config.decided_is_durable() && rounds_.writer().unsynced() > 0 &&
                            context_.durable < context_.tip.round;
    const bool is_urgent = woken_by_ != 0 || direct_.has_copies() || context_.round_is_due();
    return is_syncing && !is_urgent && gathering_.joins_next_group(clients_.pending_bytes());
}

void FastRing::became_durable(Round round) {
    const auto now = context_.now.steady;
    if (!context_.config.decided_is_durable() && rounds_.writer().unsynced() > 0)
        gathering_.sync_took(now - std::exchange(syncing_since_, now));
    gathering_.acks_sent(context_.actions, now);
    for (const auto member : rounds_.became_durable(round)) {
        DurableNotice notice{round, view_.epoch, {}};
        // If the results do not all fit, a lap delivers the rest.
        if (token_.held() && !direct_.add_results(member, token_->closed, notice)) woken_by_ |= bit_of(member);
        context_.send(member, std::move(notice));
    }
}

void FastRing::bid_and_close() {
    gathering_.end();
    auto& bids = token_->open->bids;
    others_bid_ = !bids.empty();
    rounds_.add_bid(
        clients_.make_bid({.capacity = context_.config.opener_bid_bytes(), .token_is_empty = true, .is_opener = true}));
    direct_.move_copies_to(bids);
    const bool is_lone = !others_bid_ && bids.size() == 1 && bids.front().node != self();
    handover_.round_closed(is_lone ? std::optional{bids.front().node} : std::nullopt);
    if (auto finished = rounds_.close()) round_finished(std::move(*finished));
}

void FastRing::note_write() {
    const auto now = context_.now.steady;
    hint_.round_of(self(), now);
    if (rounds_.writer().unsynced() == 1) syncing_since_ = now;
    if (context_.config.remote_ledger) gathering_.append_took(now - rounds_.writer().committing_since());
}

/// Keeps the token if possible. Otherwise, opens the next round, so that the lap that delivers the result also collects
/// votes. It leaves that to the next member if the token is being handed over, or if the others are busy.
void FastRing::round_finished(FinishedRound finished) {
    if (token_->closed.back().result) note_write();
    standing_.result_added(token_->closed, context_.now.steady + context_.config.timing.hold_token);
    const bool hands_over = handover_.take_if_due(woken_by_);
    if (hands_over) woken_by_ = 0;
    if (!hands_over && may_keep_token(finished.round)) {
        token_->open = std::move(finished.round);  // with its votes
        if (token_.is_solo()) token_->closed.clear();
        return token_.rest();
    }
    const bool is_our_turn = !finished.round.full && (clients_.has_work() || (!others_bid_ && !hands_over));
    if (is_our_turn) open_round();
    else forward();
}

/// The token must move if a member has requests that did not fit in its wake. It must also move if the round contained
/// only duplicates, because the member that sent them has missed a result.
bool FastRing::may_keep_token(const OpenRound& finished) const {
    if (!token_->closed.back().result) return false;
    const bool is_wanted = finished.full || others_bid_ || woken_by_ != 0;
    return token_.is_solo() || (!is_wanted && standing_.may_keep(token_->closed, context_.now.steady));
}

std::optional<Instant> FastRing::next_wakeup() const {
    if (!token_.is_resting()) return std::nullopt;
    if (gathering_.until() && has_bids_here()) return gathering_.until();
    auto soonest = context_.check_file_at();
    if (keeps_results() && !has_bids_here()) sooner(soonest, standing_.deliver_at());
    return soonest;
}

// --- without the token -----------------------------------------------------------------------------

/// A member that has sent copies of all its requests does not need the token.
void FastRing::wake_arrived(NodeId from, const Wake& wake) {
    direct_.add(from, wake);
    gathering_.request_came(context_.now.steady);
    if (!wake.all) woken_by_ |= bit_of(from);
}

void FastRing::results_arrived(NodeId holder, std::vector<RoundResult> results) {
    if (token_.held() || results.empty() || results.back().round <= context_.tip.round) return;
    for (auto& result : results) {
        if (result.round <= context_.tip.round) continue;
        // We missed an earlier DurableNotice, so this result cannot be applied. Our next wake will request the token,
        // which carries all the results.
        if (!result.continues(context_.tip.round)) return;
        rounds_.writer().enter(result.segment);
        rounds_.apply(result);
        hint_.round_of(holder, context_.now.steady);
    }
    wait_.holder_is(holder);
    wait_.served();
}

void FastRing::check_invariants() const {
    // The group commit timer only runs while the token rests here.
    ANEL_ASSERT(!gathering_.until() || token_.is_resting());
}

}  // namespace anel
