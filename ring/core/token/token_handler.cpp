#include "ring/core/token/token_handler.hpp"

#include <algorithm>
#include <utility>

#include "common/base/assert.hpp"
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
    sent_.reset();                              // the token has come back, so there is no need to resend it
    if (wait_.left_with_bids()) woken_by_ = 0;  // that round's result gives every member a turn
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
    if (held_->open && held_->open->candidate == self()) {
        round_returned();
    } else if (held_->open) {
        wait_.holder_is(held_->open->candidate);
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
    held_->open = OpenRound{.opened = held_->hop, .candidate = self(), .bids = {}};
    woken_by_ = 0;
    wait_.holder_is(self());
}

/// Bids as many of our clients' requests as fit on the token, and votes for the candidate or for this node. A member
/// bids only once in a round, but votes whenever the token passes.
void TokenHandler::vote() {
    auto& open = *held_->open;
    // An epoch's first lap takes no bids. It must be quick, because the view change is waiting for it.
    if (!bid_in_ && held_->hop.value > view_.members.size()) {
        const auto used = open.bytes();
        const auto capacity = context_.config.token_bytes - std::min(used, context_.config.token_bytes);
        const bool is_first_bid = used == 0;  // which may exceed the capacity, so that any message can travel
        add_bid(clients_.make_bid(capacity, is_first_bid));
    }
    // A full token takes no new candidate. Otherwise, a slow clock would always win, and the winner's successor could
    // fill every token before it reached the member that is waiting for room.
    if (!open.full && beats_candidate()) stand();
    open.votes |= bit_of(self());
}

void TokenHandler::add_bid(std::optional<Bid> bid) {
    auto& open = *held_->open;
    if (bid) {
        open.bids.push_back(std::move(*bid));
        bid_in_ = open.opened;
    } else if (clients_.has_work()) {
        open.full = true;  // we need a turn in a later round
    }
}

/// The earlier timestamp wins, and a tie goes to the lower id, just as when the messages are sorted.
bool TokenHandler::beats_candidate() const {
    const auto& open = *held_->open;
    const auto ours = open.earliest_of(self());
    const auto theirs = open.earliest_of(open.candidate);
    return ours && (!theirs || std::pair{*ours, self()} < std::pair{*theirs, open.candidate});
}

void TokenHandler::stand() {
    held_->open->candidate = self();
    held_->open->votes = 0;
    wait_.holder_is(self());
}

bool TokenHandler::elected() const {
    std::uint64_t members = 0;
    for (const auto& member : view_.members) members |= bit_of(member.id);
    return (held_->open->votes | bit_of(self())) == members;
}

// --- close and write -------------------------------------------------------------------------------

/// Handles a round that has made a whole lap with this node as its candidate.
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
    pass_on(*std::exchange(held_->open, std::nullopt));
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
    wait_.token_left(held_->open && !held_->open->bids.empty());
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
    resend_at_ = is_large(*sent_) ? std::nullopt : std::optional{context_.after(&Timing::hop_resend)};
    context_.act(SendLink{*outbound_, *sent_});
}

bool TokenHandler::is_on_slow_hop() const {
    return sent_ && (is_large(*sent_) || context_.now.steady >= sent_at_ + context_.config.timing.wake_resend);
}

void TokenHandler::hop_acked(const HopAck& ack) {
    if (ack.epoch == view_.epoch && sent_ && ack.hop == sent_->hop) sent_.reset();
}

void TokenHandler::ticked() {
    const auto now = context_.now.steady;
    if (sent_) {
        if (now >= sent_at_ + context_.overdue_after()) {
            suspicion_ = Suspicion{SuspectReason::token_overdue, view_.successor(self()).id};
            return;
        }
        if (resend_at_ && now >= *resend_at_) send();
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
    if (is_resting_ && has_work()) stop_resting();
}

/// The sender of a slow hop answers for the token as a holder does, so the timeout applies to a hop and not to a lap.
void TokenHandler::wake_arrived(NodeId from, const Wake& wake) {
    if (!wake.is_ping()) woken_by_ |= bit_of(from);
    if ((!held_ && !is_on_slow_hop()) || context_.ledger_hangs()) return;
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
    if (is_resting_) return context_.check_file_at();
    std::optional<Instant> soonest;
    if (sent_) {
        soonest = sent_at_ + context_.overdue_after();
        sooner(soonest, resend_at_);
    }
    if (!held_) sooner(soonest, wait_.next_wakeup());
    return soonest;
}

void TokenHandler::check_invariants() const {
    // The token cannot be both held and in flight to the successor.
    ANEL_ASSERT(!held_ || !sent_);
    // A resting token is here, and carries no messages.
    ANEL_ASSERT(!is_resting_ || (held_ && (!held_->open || held_->open->bids.empty())));
}

}  // namespace anel
