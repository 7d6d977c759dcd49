#include "ring/core/token/token_handler.hpp"

#include "common/assert.hpp"
#include "ring/core/token/results.hpp"
#include "ring/core/token/round_builder.hpp"

namespace anel {
namespace {

/// After this many rounds in a row that held nothing but the copies of one other member, the token goes to rest there.
constexpr unsigned hand_over_after = 3;
/// Results of this weight (weight_of()) fit into a DurableNotice. The largest result of weight 1 has at most 189 bytes
/// beside its client id.
constexpr std::size_t notice_weight_max = 256;
static_assert(notice_weight_max * (limits::client_id_bytes_max + 189) < limits::control_bytes_max);
/// A held token goes round when its results have this weight.
constexpr std::size_t held_weight_max = 4096;
/// It also goes round after this many rounds, so that no member's status is far behind. One message waits for that lap.
constexpr std::uint64_t held_rounds_max = 1024;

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
    // The first round may be empty: its lap shows every member that the ring works.
    held_->open = OpenRound{held_->hop, context_.config.self, 0, false, {}};
    forward();
}

void TokenHandler::token_arrived(Token token) {
    if (token.epoch != view_.epoch || !outbound_) return;
    if (has_seen(token.hop) || held_) return;  // the hop was sent again; the caller acks it
    last_hop_ = token.hop;
    held_ = std::move(token);
    sent_.reset();  // a token that has come round shows that every hop before this one arrived
    const bool came_for_work = wait_.token_came();
    apply_closed_rounds();
    if (!suspicion_) serve(came_for_work && !clients_.has_work());
}

/// Applies the rounds that other members closed. A round that this node closed was applied when it was written, and has
/// made its lap now.
void TokenHandler::apply_closed_rounds() {
    std::erase_if(held_->closed, [&](const ClosedRound& round) { return round.writer == context_.config.self; });
    for (auto& round : held_->closed) {
        wait_.holder_is(round.writer);
        enter(round.segment);
        if (round.result && round.result->continues(context_.tip.round)) {
            apply_round(*round.result, round.writer);
        } else if (round.result && round.result->round > context_.tip.round) {
            // A round before this one is missing here. In the next epoch this node reads it from the ledger.
            suspicion_ = Suspicion{SuspectReason::fenced, context_.config.self};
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

/// The next round has to be decided in the segment that the last holder used, whichever member closes it.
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
    // An estimate is enough: it only says when a new segment or a checkpoint is due.
    const auto changes = std::max<std::uint64_t>(result.changes.size(), result.rounds);
    const auto journal_bytes = new_rounds * (256 + (result.output_bytes + 192 * changes) / result.rounds);
    segment_bytes_ += journal_bytes;
    checkpoint_bytes_ += journal_bytes;
    checkpoint_rounds_ += new_rounds;
}

void TokenHandler::serve(bool handed_over) {
    if (held_->open && held_->open->opener == context_.config.self) {
        serve_own_round();
    } else if (held_->open) {
        wait_.holder_is(held_->open->opener);
        watch_holder();
        reported_.forget_copies();  // another member closes this round; those who sent copies bid the messages there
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

/// A busy holder may have all clients, and then no other member would miss the token if it froze. So after a lap with
/// results its successor polls the segment. If that has further rounds, it asks for the token, and polls again later.
void TokenHandler::watch_holder() {
    if (context_.config.remote_ledger || held_->closed.empty()) return;
    if (view_.predecessor(context_.config.self).id == held_->open->opener) clients_.poll_soon();
}

/// This node's open round has come back, so the lap is complete. If it gathered nothing, it stays open while the token
/// rests here. The others' votes remain valid: each of them has voted "none".
///
/// For example, node 0 parks the token with the round that it opened at hop 9. A minute later a client pushes at node
/// 0. All votes but its own are there, so it closes the round at once, without another lap. The same happens when node
/// 1 wakes it and the wake brings a copy of the push.
void TokenHandler::serve_own_round() {
    if (has_bids_here() || !held_->open->bids.empty()) {
        close_round();
    } else if (!elected()) {
        suspicion_ = Suspicion{SuspectReason::fenced, context_.config.self};
    } else if (reported_.wants_token()) {
        open_round();
    } else if (!held_->closed.empty()) {
        // Results of other members cannot be here, because they made their lap while this round made its own. If there
        // are any all the same, they are forwarded.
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
/// the vote is "none", and `full` lets another member open the next round.
void TokenHandler::vote(std::size_t capacity, bool token_is_empty) {
    auto& open = *held_->open;
    if ((open.votes & bit_of(context_.config.self)) != 0) return;
    const bool is_opener = open.opener == context_.config.self;
    if (auto bid = clients_.make_bid(capacity, token_is_empty, is_opener)) {
        open.bids.push_back(std::move(*bid));
        bid_in_ = open.opened;
        // As the opener this node could have bid more, so it asks for its turn.
        if (context_.config.remote_ledger && !is_opener && clients_.has_work()) open.full = true;
    } else if (clients_.has_work()) {
        open.full = true;
    }
    open.votes |= bit_of(context_.config.self);
}

/// The opener's own bid does not travel. It is added when the round has come back.
void TokenHandler::open_round() {
    reported_.forget_copies();  // the members bid these messages on this lap
    wait_.holder_is(context_.config.self);
    held_->open = OpenRound{held_->hop, context_.config.self, 0, false, {}};
    reported_.forget_members();
    forward();
}

void TokenHandler::close_round() {
    gathering_.end();
    vote(context_.config.opener_bid_bytes(), true);  // this node's bid does not travel, so it always fits
    if (!elected()) {
        // A member sent the token on without its vote, which no correct node does. The epoch ends, and all bids are
        // made again in the next one.
        suspicion_ = Suspicion{SuspectReason::fenced, context_.config.self};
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
    segment_bytes_ = 0;  // also if it is the same segment, as with a remote ledger
    decide(*std::exchange(record_, std::nullopt));
}

void TokenHandler::decide(RoundRecord record) {
    hold_ = Hold::deciding;
    deciding_since_ = context_.now.steady;
    ++asked_;
    result_ = result_of(record, segment_);
    context_.act(DecideRound{segment_, std::move(record)});
}

/// Also answers a rotation. If that found no space for a new segment, the old one stays in use.
void TokenHandler::round_refused(DecideRefusal why) {
    if (!takes_answer()) return;
    result_.reset();
    record_.reset();
    switch (why) {
        case DecideRefusal::fenced: suspicion_ = Suspicion{SuspectReason::fenced, context_.config.self}; return;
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

/// A checkpoint is due after many rounds, bytes or segments, and when a file of the output is rotated: until a
/// checkpoint covers that file, all nodes keep it open and the journal keeps its rounds.
bool TokenHandler::checkpoint_if_due() {
    const auto& config = context_.config;
    const bool is_much = checkpoint_bytes_ >= config.checkpoint_bytes || checkpoint_rounds_ >= config.checkpoint_rounds;
    if (!is_much && !file_rotated_ && !context_.has_many_segments) return false;
    checkpoint_began();
    context_.act(WriteCheckpoint{});
    return true;
}

void TokenHandler::checkpoint_began() {
    checkpoint_bytes_ = checkpoint_rounds_ = 0;
    file_rotated_ = context_.has_many_segments = false;
}

ClosedRound TokenHandler::closed_round() const {
    return {held_->open->opened, context_.config.self, segment_, false, std::nullopt};
}

/// Rounds that were decided while the token was held share one `opened`. Most of them merge into one entry.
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
    add_to_token(std::move(closed));
    if (own_bid) {
        bid_in_.reset();
        clients_.bid_round_closed(disk_full);
        clients_.judge_by_round(held_->closed.back().result.has_value());
    }
    // Who opens the next round?
    // - If other members had bids on the token, the ring is busy: the next member with work opens, so all take turns in
    //   writing.
    // - If all work comes from one other member, that one opens, and from now on the token rests there. For example, a
    //   client pushes one message after the other at node 2, and each comes to node 0 as a copy with a wake. After the
    //   third such round node 0 opens none, node 2 does, and the fourth message needs no wake.
    // - Else the round stays open here for what comes next, if the token may stay.
    // - Else this node opens, even if nobody is known to have work. The lap that delivers the result then gathers the
    //   next votes.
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

/// Whether the token may stay although it has results for the others. It may not if a member has work that was not
/// copied. Nor may it after a round of copies in which nothing was new: the member that sent them has missed a result.
bool TokenHandler::may_hold(const OpenRound& open) const {
    if (solo()) return held_->closed.back().result.has_value();
    if (open.full || others_bid_ || reported_.wants_token() || !held_->closed.back().result) return false;
    std::size_t weight = 0;
    std::uint64_t rounds = 0;
    for (const auto& closed : held_->closed) {
        if (!closed.result) continue;
        rounds += closed.result->rounds;
        weight += weight_of(*closed.result);
    }
    return weight < held_weight_max && rounds < held_rounds_max;
}

/// Holds the token here after a round, and leaves the round open: the others' votes count for the next one, too.
///
/// For example, a client at node 0 pushes one message after the other, each when the last one is acked. Node 0 decides
/// each in a round of its own, and the token does not leave. When the client pauses for 3 ms, or after 1024 rounds, one
/// lap delivers all results and asks for new votes.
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
    hold_until_ = context_.now.steady + context_.config.timing.hold_token;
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

/// In a ring of one the token is back at once.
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
    // A member whose wake held all its work needs no WakeAck, because it soon gets a DurableNotice.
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
    if (held_) suspicion_ = Suspicion{SuspectReason::fenced, context_.config.self};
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
    // The wait for more work restarts: until now the clients were silent only because they waited for their acks.
    hold_until_ = context_.now.steady + context_.config.timing.hold_token;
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

/// The results on the token that this member has not been sent yet. If they do not fit into a control message, the
/// token goes round with them.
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
        // An earlier notice of the holder was lost. This node keeps waking it, and then the token brings all results.
        if (!result.continues(context_.tip.round)) return;
        enter(result.segment);
        apply_round(result, holder);
    }
    wait_.holder_is(holder);
    wait_.served();
}

/// With a linger, rounds are meant to wait for all members.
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
    if (hold_ == Hold::parked) sooner(soonest, context_.check_file_at());
    if (sent_) sooner(soonest, std::min(resend_at_, sent_at_ + context_.overdue_after()));
    if (!held_) sooner(soonest, wait_.next_wakeup());
    return soonest;
}

void TokenHandler::check_invariants() const {
    // The hold state is `none` while the token is elsewhere.
    ANEL_ASSERT(held_.has_value() || hold_ == Hold::none);
    // A token that is held is not on its way to the successor as well.
    ANEL_ASSERT(!held_ || !sent_);
    // Only a token that rests here lingers.
    ANEL_ASSERT(!linger_until_ || hold_ == Hold::parked || hold_ == Hold::held);
    // Only a token that rests here waits for more requests.
    ANEL_ASSERT(!gathering_.until() || hold_ == Hold::parked || hold_ == Hold::held);
    // A parked token carries no results, and no bids: at most an open round of this node in which the others voted
    // "none".
    ANEL_ASSERT(hold_ != Hold::parked || held_->closed.empty());
    ANEL_ASSERT(hold_ != Hold::parked || !held_->open || held_->open->bids.empty());
}

}  // namespace anel
