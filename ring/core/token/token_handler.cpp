#include "ring/core/token/token_handler.hpp"

#include "common/assert.hpp"
#include "ring/core/token/round_builder.hpp"

namespace anel {

void TokenHandler::begin(const View& view, std::optional<LinkId> outbound) {
    end();
    view_ = view;
    outbound_ = outbound;
    last_hop_ = Hop{};
    context_.view_began_at = context_.now.steady;
    context_.before_view_us = context_.tip.wall_us;
    writer_.begin(view.segment);
    wait_.begin();
}

void TokenHandler::end() {
    held_.reset();
    sent_.reset();
    bid_in_.reset();
    is_resting_ = false;
    woken_by_ = 0;
    linger_.reset();
    suspicion_.reset();
    writer_.end();
    wait_.end();
}

void TokenHandler::start() {
    ANEL_ASSERT(last_hop_ == Hop{});
    ANEL_ASSERT(view_.coordinator == self());
    held_ = Token{view_.epoch, Hop{1}, std::nullopt, {}};
    last_hop_ = held_->hop;
    open_round();  // even without any work, so that every member sees that the ring is working
}

// --- receive ---------------------------------------------------------------------------------------

void TokenHandler::token_arrived(Token token) {
    if (token.epoch != view_.epoch || !outbound_) return;
    if (has_seen(token.hop) || held_) return;  // the caller acks duplicate tokens
    last_hop_ = token.hop;
    held_ = std::move(token);
    sent_.reset();  // the token has come back, so there is no need to resend it
    wait_.served();
    apply_closed_rounds();
    if (!suspicion_) serve();
}

/// Applies the rounds that other members have closed. Rounds that this node wrote are removed from the token, because
/// every member has now applied them.
void TokenHandler::apply_closed_rounds() {
    std::erase_if(held_->closed, [&](const ClosedRound& round) { return round.writer == self(); });
    for (auto& round : held_->closed) {
        wait_.holder_is(round.writer);
        writer_.enter(round.segment);
        if (round.result && round.result->continues(context_.tip.round)) {
            apply_round(*round.result, round.writer);
        } else if (round.result && round.result->round > context_.tip.round) {
            return end_epoch();  // we have missed a round, and must catch up from the ledger
        }
        if (round.disk_full) context_.found_no_space();
        if (round.checkpoint) writer_.checkpoint_began();
        settle_bid(round);
    }
}

void TokenHandler::apply_round(RoundResult& result, NodeId) {
    writer_.apply(result);
    wait_.round_applied();
}

/// If our bid was in this round, removes its requests from the queue, and schedules the replies.
void TokenHandler::settle_bid(const ClosedRound& round) {
    if (bid_in_ != round.opened) return;
    bid_in_.reset();
    clients_.bid_round_closed(round.disk_full);
    clients_.judge_by_round(round.result.has_value());
}

/// Decides what to do with the token.
void TokenHandler::serve() {
    if (held_->open && held_->open->opener == self()) {
        if (linger_.is_in_session_lap()) session_lap_returned();
        else round_returned();
    } else if (held_->open) {
        wait_.holder_is(held_->open->opener);
        vote();
        forward();
    } else if (has_work()) {
        open_round();
    } else if (held_->closed.empty()) {
        rest();
    } else {
        forward();  // some members have not seen these results yet
    }
}

// --- bid and vote ----------------------------------------------------------------------------------

void TokenHandler::open_round() {
    put_round_on_token();
    vote();
    forward();
}

void TokenHandler::put_round_on_token() {
    held_->open = OpenRound{.opened = held_->hop, .opener = self(), .bids = {}};
    woken_by_ = 0;
    linger_.reset();
    wait_.holder_is(self());
}

/// Votes, and bids as many of our clients' requests as fit on the token.
void TokenHandler::vote() {
    if ((held_->open->votes & bit_of(self())) != 0) return;
    std::size_t used = 0;
    for (const auto& bid : held_->open->bids) used += bid.bytes();
    const auto capacity = context_.config.token_bytes - std::min(used, context_.config.token_bytes);
    const bool is_first_bid = used == 0;  // which may exceed the capacity, so that any message can travel
    vote_with(linger_.bars_messages(*held_->open) ? clients_.make_session_bid(capacity)
                                                  : clients_.make_bid(capacity, is_first_bid));
}

void TokenHandler::vote_with(std::optional<Bid> bid) {
    auto& open = *held_->open;
    if (bid) {
        open.bids.push_back(std::move(*bid));
        bid_in_ = open.opened;
    } else if (clients_.has_work()) {
        open.full = true;  // we need a turn in a later round
    }
    open.votes |= bit_of(self());
}

bool TokenHandler::elected() const {
    std::uint64_t members = 0;
    for (const auto& member : view_.members) members |= bit_of(member.id);
    return (held_->open->votes | bit_of(self())) == members;
}

// --- close and write -------------------------------------------------------------------------------

/// Handles a round that this node opened, after it has completed its lap.
void TokenHandler::round_returned() {
    if (!elected()) return end_epoch();
    if (!held_->open->bids.empty() || context_.round_is_due()) return close_round();
    held_->open.reset();  // there is nothing to write, and the votes expire with their round
    serve();
}

/// Sorts the round's messages, and asks the ledger to write them. The token stays here until the ledger responds.
void TokenHandler::close_round() {
    is_resting_ = false;
    if (!elected()) return end_epoch();  // all bids are resubmitted in the next epoch
    std::uint64_t bidders = 0;
    for (const auto& bid : held_->open->bids) bidders |= bit_of(bid.node);
    auto record = build_round(context_, view_, std::move(held_->open->bids));
    if (record) writer_.write(std::move(*record), bidders);
    else finish_round(closed_round());  // the bids contained nothing new
}

void TokenHandler::round_written(std::uint64_t hash) {
    auto result = writer_.written(hash);
    if (!result) return;
    apply_round(*result, self());
    writer_.sync();
    auto closed = closed_round();
    closed.result = std::move(result);
    closed.checkpoint = writer_.checkpoint_if_due();
    finish_round(std::move(closed));
}

void TokenHandler::round_refused(DecideRefusal why) {
    if (!writer_.refused()) return;
    if (why == DecideRefusal::epoch_must_end) return end_epoch();
    context_.found_no_space();
    auto closed = closed_round();
    closed.disk_full = true;
    finish_round(std::move(closed));
}

ClosedRound TokenHandler::closed_round() const { return {held_->open->opened, self(), segment(), false, std::nullopt}; }

/// Replaces the open round on the token with its result.
void TokenHandler::finish_round(ClosedRound closed) {
    wait_.holder_is(self());
    settle_bid(closed);
    held_->closed.push_back(std::move(closed));
    if (linger_.is_in_session_lap()) open_session_lap();
    else pass_on(*std::exchange(held_->open, std::nullopt));
}

void TokenHandler::became_durable(Round round) {
    const auto bidders = writer_.became_durable(round);
    for (const auto& member : view_.members) {
        if (member.id != self() && (bidders & bit_of(member.id)) != 0) notify(member.id, round);
    }
}

void TokenHandler::notify(NodeId member, Round durable) {
    context_.send(member, DurableNotice{durable, view_.epoch, {}});
}

// --- forward and retransmit ------------------------------------------------------------------------

/// The writer passes the token on even if it has more work, so that the members take turns.
void TokenHandler::pass_on(OpenRound) { forward(); }

void TokenHandler::forward() {
    is_resting_ = false;
    // A round with messages will send its result around, so we need not ask for the token again.
    wait_.token_left(held_->open && !held_->open->bids.empty() && !linger_.bars_messages(*held_->open));
    held_->hop = held_->hop.next();
    if (solo()) {  // the token returns immediately
        last_hop_ = held_->hop;
        held_->closed.clear();
        return serve();
    }
    sent_ = std::exchange(held_, std::nullopt);
    sent_at_ = context_.now.steady;
    send();
}

void TokenHandler::send() {
    resend_at_ = context_.after(&Timing::hop_resend);
    context_.act(SendLink{*outbound_, *sent_});
}

void TokenHandler::hop_acked(const HopAck& ack) {
    if (ack.epoch == view_.epoch && sent_ && ack.hop == sent_->hop) sent_.reset();
}

void TokenHandler::ticked() {
    const auto now = context_.now.steady;
    if (is_resting_ && linger_.is_over()) return open_round();
    if (sent_) {
        if (now >= sent_at_ + context_.overdue_after()) {
            suspicion_ = Suspicion{SuspectReason::token_overdue, view_.successor(self()).id};
            return;
        }
        if (now >= resend_at_) send();
    }
    if (!held_ && !wait_.ticked()) suspicion_ = Suspicion{SuspectReason::token_overdue, self()};
}

void TokenHandler::forgive() {
    wait_.forgive();
    sent_at_ = context_.now.steady;
}

// --- an idle ring ----------------------------------------------------------------------------------

void TokenHandler::rest() {
    is_resting_ = true;
    wait_.holder_is(self());
}

void TokenHandler::act_on_work() {
    if (suspicion_) return;  // the epoch is over
    if (!held_) return wait_.wait_if_needed();
    if (is_resting_ && linger_.is_set()) linger();
    else if (is_resting_ && has_work()) stop_resting();
}

/// Makes messages wait, but not hellos and byes (linger.hpp).
void TokenHandler::linger() {
    if (linger_.is_hurried() || clients_.has_session_requests()) open_session_lap();
    else if (has_work()) linger_.start();
}

void TokenHandler::open_session_lap() {
    if (linger_.is_over()) return open_round();
    // A member that does not linger bids messages even in a session lap, and could keep such laps going forever.
    const bool took_messages =
        !held_->closed.empty() && held_->closed.back().result && held_->closed.back().result->count > 0;
    if (clients_.pending_messages() > 0 || woken_by_ != 0 || took_messages) linger_.start();
    held_->open = linger_.begin_session_lap(held_->hop);
    vote();
    forward();
}

void TokenHandler::session_lap_returned() {
    if (!held_->open->bids.empty()) return close_round();
    held_->open.reset();
    rest();
}

void TokenHandler::wake_arrived(NodeId from, const Wake& wake) {
    if (wake.is_ping()) linger_.hurry();
    else woken_by_ |= bit_of(from);
    if (!held_ || context_.ledger_hangs()) return;
    context_.send(from, WakeAck{view_.epoch});
    if (context_.ledger_is_away()) context_.send(from, Waiting{view_.epoch, true});
}

void TokenHandler::probe() {
    if (!held_) wait_.probe();
}

void TokenHandler::found_sealed() {
    if (held_) end_epoch();
    else probe();
}

std::optional<Instant> TokenHandler::next_wakeup() const {
    if (is_resting_) return linger_.until() ? linger_.until() : context_.check_file_at();
    std::optional<Instant> soonest;
    if (sent_) sooner(soonest, std::min(resend_at_, sent_at_ + context_.overdue_after()));
    if (!held_) sooner(soonest, wait_.next_wakeup());
    return soonest;
}

void TokenHandler::check_invariants() const {
    // The token cannot be both held and in flight to the successor.
    ANEL_ASSERT(!held_ || !sent_);
    // The `linger` timer only runs while the token rests here, or is on a session lap.
    ANEL_ASSERT(!linger_.until() || is_resting_ || linger_.is_in_session_lap());
    // A resting token is here, and carries no messages.
    ANEL_ASSERT(!is_resting_ || (held_ && (!held_->open || held_->open->bids.empty())));
}

}  // namespace anel
