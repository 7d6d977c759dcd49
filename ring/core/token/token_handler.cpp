#include "ring/core/token/token_handler.hpp"

#include "common/assert.hpp"
#include "ring/core/token/results.hpp"
#include "ring/core/token/round_builder.hpp"

namespace anel {
namespace {

/// If one other member supplies all the messages for this many rounds in a row, the holder passes the token to that
/// member. Client libraries wait longer than this before they switch nodes. With a single client, the token therefore
/// moves to that client's node, and the client does not have to reconnect.
constexpr unsigned hand_over_after = 6;
/// Limits the size of the results in a DurableNotice, as measured by weight_of(). Each unit of weight needs at most 189
/// bytes plus the length of a client id.
constexpr std::size_t notice_weight_max = 256;
static_assert(notice_weight_max * (limits::client_id_bytes_max + 189) < limits::control_bytes_max);
/// The holder must forward the token once its undelivered results reach this size, as measured by weight_of().
constexpr std::size_t held_weight_max = 4096;

RoundResult result_of(const RoundRecord& record, SegmentNumber segment) {
    return {segment, record.round, record.first, record.count, record.wall_us, record.text.size(), record.changes};
}

}  // namespace

void TokenHandler::begin(const View& view, std::optional<LinkId> outbound) {
    end();
    view_ = view;
    outbound_ = outbound;
    segment_ = view.segment;
    segment_bytes_ = 0;
    last_hop_ = Hop{};
    context_.view_began_at = context_.now.steady;
    context_.before_view_us = context_.tip.wall_us;
    wait_.begin();
    hint_.begin(view.coordinator);
}

void TokenHandler::end() {
    held_.reset();
    sent_.reset();
    record_.reset();
    result_.reset();
    bid_in_.reset();
    hold_ = Hold::none;
    linger_until_.reset();
    gathering_.end();
    wait_.end();
    reported_ = {};
    lone_bidder_.reset();
    suspicion_.reset();
    undurable_.clear();
    results_sent_.clear();
}

void TokenHandler::start() {
    ANEL_ASSERT(last_hop_ == Hop{});
    ANEL_ASSERT(view_.coordinator == context_.config.self);
    held_ = Token{view_.epoch, Hop{1}, std::nullopt, {}};
    last_hop_ = held_->hop;
    // Open the first round even without any work, so that every member receives the token and knows that the ring is
    // working.
    held_->open = OpenRound{held_->hop, context_.config.self, 0, false, {}};
    forward();
}

void TokenHandler::token_arrived(Token token) {
    if (token.epoch != view_.epoch || !outbound_) return;
    if (has_seen(token.hop) || held_) return;  // the caller acks duplicate tokens
    last_hop_ = token.hop;
    held_ = std::move(token);
    sent_.reset();  // the token has come back, so there is no need to resend it
    const bool came_for_work = wait_.token_came();
    apply_closed_rounds();
    if (!suspicion_) serve(came_for_work && !clients_.has_work());
}

/// Applies the rounds that other members have closed. Rounds that this node wrote are removed from the token, because
/// every member has now applied them.
void TokenHandler::apply_closed_rounds() {
    std::erase_if(held_->closed, [&](const ClosedRound& round) { return round.writer == context_.config.self; });
    for (auto& round : held_->closed) {
        wait_.holder_is(round.writer);
        enter(round.segment);
        if (round.result && round.result->continues(context_.tip.round)) {
            apply_round(*round.result, round.writer);
        } else if (round.result && round.result->round > context_.tip.round) {
            // We have missed a round. End the epoch, so that we catch up from the ledger.
            suspicion_ = Suspicion{SuspectReason::epoch_must_end, context_.config.self};
            return;
        }
        if (round.disk_full) context_.found_no_space();
        if (round.checkpoint) checkpoint_began();
        if (bid_in_ == round.opened) {
            bid_in_.reset();
            clients_.bid_round_closed(round.disk_full);
            clients_.judge_by_round(round.result.has_value());
        }
    }
}

/// Switches to the journal segment that the previous round's writer used. The next round must go into that segment, no
/// matter which member writes it.
void TokenHandler::enter(SegmentNumber segment) {
    if (segment <= segment_) return;
    segment_ = segment;
    segment_bytes_ = 0;
}

void TokenHandler::apply_round(RoundResult& result, NodeId writer) {
    const auto new_rounds = result.round.value - context_.tip.round.value;
    if (new_rounds == result.rounds) {
        clients_.apply_round(result);
    } else {
        auto rest = rest_after(context_.tip, result);
        clients_.apply_round(rest);
    }
    hint_.round_of(writer, context_.now.steady);
    // Estimate how much the journal has grown. The size need not be exact, because it is only used to schedule segment
    // rotations and checkpoints.
    const auto changes = std::max<std::uint64_t>(result.changes.size(), result.rounds);
    const auto journal_bytes = new_rounds * (256 + (result.output_bytes + 192 * changes) / result.rounds);
    segment_bytes_ += journal_bytes;
    backlog_.add(journal_bytes, new_rounds);
}

void TokenHandler::serve(bool handed_over) {
    if (held_->open && held_->open->opener == context_.config.self) {
        serve_own_round();
    } else if (held_->open) {
        wait_.holder_is(held_->open->opener);
        watch_holder();
        // Discard the pushes that other members forwarded to us, because those members will add them to this round.
        reported_.forget_copies();
        const std::size_t bytes = bid_bytes();
        vote(context_.config.token_bytes - std::min(bytes, context_.config.token_bytes), bytes == 0);
        forward();
    } else if (has_work() || handed_over) {
        open_round();
    } else if (held_->closed.empty()) {
        park();
    } else {
        forward();
    }
}

/// If all clients are connected to the holder, no other member would notice it freezing. The holder's successor
/// therefore checks the journal shortly after it receives results. If there are newer rounds, the successor requests
/// the token, which tests whether the holder is responsive.
void TokenHandler::watch_holder() {
    if (context_.config.remote_ledger || held_->closed.empty()) return;
    if (view_.predecessor(context_.config.self).id == held_->open->opener) clients_.poll_soon();
}

/// Handles a round that this node opened, after it has completed its lap. If there are no bids, the token is parked
/// with the round still open, so that the other members' votes can be used when a request arrives.
///
/// For example, node 0 parks the token, and receives a push a minute later. It already has all the other votes, so it
/// closes the round immediately, without another lap. The same applies if node 1 forwards the push in a wake message.
void TokenHandler::serve_own_round() {
    if (has_bids_here() || !held_->open->bids.empty()) {
        close_round();
    } else if (!elected()) {
        suspicion_ = Suspicion{SuspectReason::epoch_must_end, context_.config.self};
    } else if (reported_.wants_token()) {
        open_round();
    } else if (!held_->closed.empty()) {
        // Do not park a token that still carries results, because some members may not have seen them yet.
        held_->open.reset();
        forward();
    } else {
        park();
    }
}

void TokenHandler::park() {
    hold_ = Hold::parked;
    wait_.holder_is(context_.config.self);
}

std::size_t TokenHandler::bid_bytes() const {
    std::size_t bytes = 0;
    for (const auto& bid : held_->open->bids) bytes += bid.bytes();
    return bytes;
}

/// Adds this node's vote to the open round, with a bid if its clients have work. If the bid does not fit on the token,
/// the node votes without bidding, and sets `full` to let another member open the next round.
void TokenHandler::vote(std::size_t capacity, bool token_is_empty) {
    auto& open = *held_->open;
    if ((open.votes & bit_of(context_.config.self)) != 0) return;
    const bool is_opener = open.opener == context_.config.self;
    if (auto bid = clients_.make_bid(capacity, token_is_empty, is_opener)) {
        open.bids.push_back(std::move(*bid));
        bid_in_ = open.opened;
        // Some of our requests did not fit. Ask to open a later round, because the node that opens a round is allowed a
        // larger bid.
        if (context_.config.remote_ledger && !is_opener && clients_.has_work()) open.full = true;
    } else if (clients_.has_work()) {
        open.full = true;
    }
    open.votes |= bit_of(context_.config.self);
}

/// Opens a round and forwards the token. This node adds its own bid later, when the token returns.
void TokenHandler::open_round() {
    reported_.forget_copies();  // members will resubmit their forwarded pushes when the token reaches them
    wait_.holder_is(context_.config.self);
    held_->open = OpenRound{held_->hop, context_.config.self, 0, false, {}};
    reported_.forget_members();
    forward();
}

void TokenHandler::close_round() {
    gathering_.end();
    vote(context_.config.opener_bid_bytes(), true);  // our bid is never sent with the token, so it always fits
    if (!elected()) {
        // A member forwarded the token without voting, which violates the protocol. End the epoch, so that all bids are
        // resubmitted.
        suspicion_ = Suspicion{SuspectReason::epoch_must_end, context_.config.self};
        return;
    }
    auto& open = *held_->open;
    if (const auto lost =
            std::find_if(open.bids.begin(), open.bids.end(), [](const Bid& bid) { return bid.is_away(); });
        lost != open.bids.end()) {
        suspicion_ = Suspicion{SuspectReason::bid_lost, lost->node};
        return;
    }
    others_bid_ = !open.bids.empty() && (open.bids.size() > 1 || open.bids.front().node != context_.config.self);
    reported_.move_copies_to(open.bids);
    count_lone_bidder(open);
    bidders_ = 0;
    for (const auto& bid : open.bids) bidders_ |= bit_of(bid.node);
    auto record = build_round(context_, view_, std::move(open.bids));
    if (!record) {
        finish_round(closed_round());
    } else if (segment_bytes_ > context_.config.segment_bytes) {
        rotate(std::move(*record), std::nullopt);
    } else {
        decide(std::move(*record));
    }
}

void TokenHandler::count_lone_bidder(const OpenRound& open) {
    const bool lone = !others_bid_ && open.bids.size() == 1 && open.bids.front().node != context_.config.self;
    const auto bidder = lone ? std::optional{open.bids.front().node} : std::nullopt;
    lone_rounds_ = !lone ? 0 : bidder == lone_bidder_ ? lone_rounds_ + 1 : 1;
    lone_bidder_ = bidder;
}

void TokenHandler::rotate(RoundRecord record, std::optional<WallTime> new_output) {
    hold_ = Hold::rotating;
    ++asked_;
    record_ = std::move(record);
    context_.act(RotateSegment{segment_, context_.tip.round, new_output});
}

void TokenHandler::output_full(RoundRecord record) {
    if (!takes_answer()) return;
    result_.reset();
    file_rotated_ = true;
    const auto wall_us = record.wall_us;
    rotate(std::move(record), wall_us);
}

void TokenHandler::rotated(SegmentNumber segment) {
    if (!takes_answer()) return;
    enter(segment);
    segment_bytes_ = 0;  // enter() skips this reset for a remote ledger, whose segment number does not change
    decide(*std::exchange(record_, std::nullopt));
}

void TokenHandler::decide(RoundRecord record) {
    hold_ = Hold::deciding;
    deciding_since_ = context_.now.steady;
    ++asked_;
    result_ = result_of(record, segment_);
    context_.act(DecideRound{segment_, std::move(record)});
}

/// Handles a failed commit or a failed segment rotation. If there was no space for a new segment, the old one stays in
/// use.
void TokenHandler::round_refused(DecideRefusal why) {
    if (!takes_answer()) return;
    result_.reset();
    record_.reset();
    switch (why) {
        case DecideRefusal::epoch_must_end:
            suspicion_ = Suspicion{SuspectReason::epoch_must_end, context_.config.self};
            return;
        case DecideRefusal::disk_full: break;
    }
    context_.found_no_space();
    auto closed = closed_round();
    closed.disk_full = true;
    finish_round(std::move(closed));
}

void TokenHandler::round_written(std::uint64_t hash) {
    if (!takes_answer()) return;
    if (context_.config.remote_ledger) gathering_.append_took(context_.now.steady - deciding_since_);
    set_hash(result_->changes, hash);
    apply_round(*result_, context_.config.self);
    undurable_.emplace_back(result_->round, bidders_);
    if (!context_.config.remote_ledger) context_.act(MakeDurable{segment_, result_->round});
    auto closed = closed_round();
    closed.result = std::exchange(result_, std::nullopt);
    closed.checkpoint = checkpoint_if_due();
    finish_round(std::move(closed));
}

bool TokenHandler::checkpoint_if_due() {
    if (!backlog_.is_due(context_.config, file_rotated_) && !context_.has_many_segments) return false;
    checkpoint_began();
    context_.act(WriteCheckpoint{});
    return true;
}

void TokenHandler::checkpoint_began() {
    backlog_ = {};
    file_rotated_ = context_.has_many_segments = false;
}

ClosedRound TokenHandler::closed_round() const {
    return {held_->open->opened, context_.config.self, segment_, false, std::nullopt};
}

/// Adds a round's result to the token. To keep the token small, consecutive rounds that this node decided without
/// forwarding the token are merged where possible.
void TokenHandler::add_to_token(ClosedRound closed) {
    if (!held_->closed.empty()) {
        auto& last = held_->closed.back();
        const bool alike = last.opened == closed.opened && !last.checkpoint && !closed.checkpoint;
        if (alike && last.result && closed.result && merge(*last.result, *closed.result)) return;
    }
    held_->closed.push_back(std::move(closed));
}

void TokenHandler::finish_round(ClosedRound closed) {
    hold_ = Hold::none;
    auto open = *std::exchange(held_->open, std::nullopt);
    const bool others_turn = open.full;
    wait_.holder_is(context_.config.self);
    const bool own_bid = bid_in_ == closed.opened;
    const bool disk_full = closed.disk_full;
    if (held_->closed.empty()) hold_until_ = context_.now.steady + context_.config.timing.hold_token;
    add_to_token(std::move(closed));
    if (own_bid) {
        bid_in_.reset();
        clients_.bid_round_closed(disk_full);
        clients_.judge_by_round(held_->closed.back().result.has_value());
    }
    // Choose who opens the next round:
    // - If other members had bids, the ring is busy. Let the next member with pending requests open the round, so that
    //   members take turns writing.
    // - If all work comes from one other member, hand the token over to it. For example, a client pushes messages one
    //   at a time to node 2, which forwards each to node 0 in a wake. After six such rounds, node 0 lets node 2 open
    //   the next one, so node 2 can write the seventh message itself.
    // - Otherwise, keep the token and leave the round open, if may_hold() allows it.
    // - Failing that, open a new round even without any work, so that the lap that delivers the result also collects
    //   votes.
    const bool hand_over = lone_rounds_ >= hand_over_after && !reported_.by_others_than(*lone_bidder_);
    if (hand_over) {
        reported_.forget_members();
        lone_rounds_ = 0;
    }
    if (!disk_full && !hand_over && may_hold(open)) return hold_here(std::move(open));
    const bool mine = clients_.has_work() || (!others_bid_ && !hand_over);
    if (!others_turn && mine) open_round();
    else forward();
}

/// Returns true if we can keep the token even though it carries undelivered results. We must forward it if a member has
/// requests that did not fit in its Wake message. We must also forward it if a round contained only duplicates, because
/// the member that sent them has missed a result.
bool TokenHandler::may_hold(const OpenRound& open) const {
    if (solo()) return held_->closed.back().result.has_value();
    if (open.full || others_bid_ || reported_.wants_token() || !held_->closed.back().result) return false;
    std::size_t weight = 0;
    for (const auto& closed : held_->closed) {
        if (closed.result) weight += weight_of(*closed.result);
    }
    return weight < held_weight_max && context_.now.steady < hold_until_;
}

/// Keeps the token here after a round, and leaves the round open, so that the other members' votes can be reused.
///
/// For example, clients at node 0 push 50 messages a second. Node 0 decides each message in a round of its own without
/// forwarding the token. One second after the first round, a single lap delivers all results and collects new votes.
void TokenHandler::hold_here(OpenRound open) {
    open.bids.clear();
    open.votes &= ~bit_of(context_.config.self);
    held_->open = std::move(open);
    if (solo()) {
        held_->closed.clear();
        park();
        return;
    }
    hold_ = Hold::held;
}

void TokenHandler::forward() {
    hold_ = Hold::none;
    linger_until_.reset();
    gathering_.end();
    wait_.token_left(held_->open && !held_->open->bids.empty());
    held_->hop = held_->hop.next();
    if (solo()) {
        go_solo();
        return;
    }
    sent_ = std::move(*held_);
    held_.reset();
    sent_at_ = context_.now.steady;
    send();
}

/// In a single-node ring, the token returns immediately.
void TokenHandler::go_solo() {
    last_hop_ = held_->hop;
    held_->closed.clear();
    serve(false);
}

void TokenHandler::send() {
    resend_at_ = context_.after(&Timing::hop_resend);
    context_.act(SendLink{*outbound_, *sent_, spills_bid()});
}

bool TokenHandler::spills_bid() const {
    const auto from = context_.config.spill_bids_from;
    if (from == 0 || context_.now.steady < context_.spill_bids_after) return false;
    if (!sent_->open || bid_in_ != sent_->open->opened) return false;
    const auto& bids = sent_->open->bids;
    return std::any_of(bids.begin(), bids.end(),
                       [&](const Bid& bid) { return bid.node == context_.config.self && bid.bytes() >= from; });
}

void TokenHandler::hop_acked(const HopAck& ack) {
    if (ack.epoch == view_.epoch && sent_ && ack.hop == sent_->hop) sent_.reset();
}

void TokenHandler::wake_arrived(NodeId from, const Wake& wake) {
    reported_.add(from, wake);
    gathering_.request_came(context_.now.steady);
    if (!held_) return;
    // Skip the WakeAck if the member forwarded all of its requests, because it will soon get a DurableNotice.
    if (wake.all || context_.ledger_hangs()) return;
    context_.send(from, WakeAck{view_.epoch});
    if (context_.ledger_is_away()) context_.send(from, Waiting{view_.epoch, true});
}

void TokenHandler::act_on_work() {
    if (suspicion_) return;  // the epoch is over
    if (hold_ == Hold::parked || hold_ == Hold::held) {
        if (linger_until_ || !has_work()) return;
        if (context_.config.linger > Duration::zero()) linger_until_ = context_.now.steady + context_.config.linger;
        else if (!held_->open || !has_bids_here()) open_round();
        else if (!gathering_.waits(clients_.pending_bytes(), context_.now.steady)) close_round();
    } else if (!held_) {
        wait_.wait_if_needed();
    }
}

void TokenHandler::probe() {
    if (!held_) wait_.probe();
}

void TokenHandler::found_sealed() {
    if (held_) suspicion_ = Suspicion{SuspectReason::epoch_must_end, context_.config.self};
    else probe();
}

void TokenHandler::ticked() {
    const auto now = context_.now.steady;
    if (linger_until_ ? now >= *linger_until_ : hold_ == Hold::held && now >= hold_until_ && !has_bids_here()) {
        open_round();
        return;
    }
    if (sent_) {
        if (now >= sent_at_ + context_.overdue_after()) {
            suspicion_ = Suspicion{SuspectReason::token_overdue, view_.successor(context_.config.self).id};
            return;
        }
        if (now >= resend_at_) send();
    }
    if (!held_ && !wait_.ticked()) suspicion_ = Suspicion{SuspectReason::token_overdue, context_.config.self};
}

void TokenHandler::became_durable(Round round) {
    std::uint64_t waiting = 0;
    while (!undurable_.empty() && undurable_.front().first <= round) {
        waiting |= undurable_.front().second;
        undurable_.pop_front();
    }
    for (const auto& member : view_.members) {
        if (member.id != context_.config.self && (waiting & bit_of(member.id)) != 0) {
            context_.send(member.id, DurableNotice{round, view_.epoch, results_for(member.id)});
        }
    }
}

/// Returns the results that this member has not been sent yet. If they do not all fit in a control message, schedules a
/// lap to deliver the rest.
std::vector<RoundResult> TokenHandler::results_for(NodeId member) {
    std::vector<RoundResult> results;
    if (!held_) return results;
    auto& sent = results_sent_[member];
    std::size_t weight = 0;
    for (const auto& closed : held_->closed) {
        if (!closed.result || closed.result->round <= sent.round) continue;
        auto rest = rest_after(sent, *closed.result);
        weight += weight_of(rest);
        if (weight > notice_weight_max) {
            reported_.needs_token(member);
            break;
        }
        sent.round = rest.round;
        sent.sequence = Sequence{rest.first.value + rest.count - 1};
        results.push_back(std::move(rest));
    }
    return results;
}

void TokenHandler::results_arrived(NodeId holder, std::vector<RoundResult> results) {
    if (held_ || results.empty() || results.back().round <= context_.tip.round) return;
    for (auto& result : results) {
        if (result.round <= context_.tip.round) continue;
        // We missed an earlier DurableNotice, so this result cannot be applied. Our next wake will request the token,
        // which carries all the results.
        if (!result.continues(context_.tip.round)) return;
        enter(result.segment);
        apply_round(result, holder);
    }
    wait_.holder_is(holder);
    wait_.served();
}

/// Clients are not redirected if `linger` is set, because rounds are then meant to collect messages from all members.
std::optional<NodeId> TokenHandler::holder_hint() const {
    if (context_.config.linger > Duration::zero()) return std::nullopt;
    return hint_.for_clients_of(context_.config.self);
}

bool TokenHandler::elected() const { return (held_->open->votes | bit_of(context_.config.self)) == all_votes(); }

std::uint64_t TokenHandler::all_votes() const {
    std::uint64_t votes = 0;
    for (const auto& member : view_.members) votes |= bit_of(member.id);
    return votes;
}

std::optional<Instant> TokenHandler::next_wakeup() const {
    if (linger_until_) return linger_until_;
    if (gathering_.until() && has_bids_here()) return gathering_.until();
    std::optional<Instant> soonest;
    if (hold_ == Hold::held) sooner(soonest, hold_until_);
    if (hold_ == Hold::parked || hold_ == Hold::held) sooner(soonest, context_.check_file_at());
    if (sent_) sooner(soonest, std::min(resend_at_, sent_at_ + context_.overdue_after()));
    if (!held_) sooner(soonest, wait_.next_wakeup());
    return soonest;
}

void TokenHandler::check_invariants() const {
    ANEL_ASSERT(held_.has_value() || hold_ == Hold::none);
    // The token cannot be both held and in flight to the successor.
    ANEL_ASSERT(!held_ || !sent_);
    // The `linger` timer only runs while the token is idle at this node.
    ANEL_ASSERT(!linger_until_ || hold_ == Hold::parked || hold_ == Hold::held);
    // The group commit timer only runs while the token is idle at this node.
    ANEL_ASSERT(!gathering_.until() || hold_ == Hold::parked || hold_ == Hold::held);
    // A parked token carries no results or bids. It may still carry an empty round that this node opened.
    ANEL_ASSERT(hold_ != Hold::parked || held_->closed.empty());
    ANEL_ASSERT(hold_ != Hold::parked || !held_->open || held_->open->bids.empty());
}

}  // namespace anel
