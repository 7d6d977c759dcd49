#include "ring/core/token/shortcuts/fast_token_handler.hpp"

#include "common/base/assert.hpp"

namespace anel {

FastTokenHandler::FastTokenHandler(Context& context, Clients& clients) : TokenHandler{context, clients} {
    wait_.on_wake([this](Wake& wake) { clients_.add_copies(wake); });
}

void FastTokenHandler::begin(const View& view, std::optional<LinkId> outbound) {
    TokenHandler::begin(view, outbound);
    hint_.begin(view.coordinator);
}

void FastTokenHandler::end() {
    TokenHandler::end();
    direct_ = {};
    handover_ = {};
    gathering_.end();
}

// --- a lap -----------------------------------------------------------------------------------------

void FastTokenHandler::token_arrived(Token token) {
    was_asked_for_ = wait_.is_for_clients();
    TokenHandler::token_arrived(std::move(token));
    was_asked_for_ = false;
}

/// A member that asked for the token opens a round even if its messages are written by now, so that the token comes to
/// rest there. This completes a handover.
void FastTokenHandler::serve() {
    if (std::exchange(was_asked_for_, false) && !held_->open) open_round();
    else TokenHandler::serve();
}

void FastTokenHandler::open_round() {
    direct_.forget_copies();
    put_round_on_token();
    forward();
}

void FastTokenHandler::vote() {
    direct_.forget_copies();
    TokenHandler::vote();
    // If some of our requests did not fit, ask to open a later round, because the opener is allowed a larger bid.
    if (context_.config.remote_ledger && clients_.has_work()) held_->open->full = true;
}

void FastTokenHandler::forward() {
    gathering_.end();
    TokenHandler::forward();
}

// --- the holder ------------------------------------------------------------------------------------

/// If there is nothing to write, the token rests with the round still open, so that its votes can be used later.
void FastTokenHandler::round_returned() {
    if (has_bids_here() || !held_->open->bids.empty()) bid_and_close();
    else if (elected() && !has_work() && held_->closed.empty()) rest();
    else TokenHandler::round_returned();
}

void FastTokenHandler::stop_resting() {
    if (!held_->open || !has_bids_here()) open_round();
    else if (waits_for_sync()) gathering_.end();  // its acks start a new wait
    else if (!gathering_.waits(clients_.pending_bytes(), context_.now.steady)) bid_and_close();
}

/// Only our own clients are held back. A remote ledger needs no such wait, because the token waits for each append.
bool FastTokenHandler::waits_for_sync() const {
    const bool is_syncing =
        !context_.config.remote_ledger && !writer_.is_all_durable() && context_.durable < context_.tip.round;
    const bool is_urgent = woken_by_ != 0 || direct_.has_copies() || context_.round_is_due();
    return is_syncing && !is_urgent && gathering_.joins_next_group(clients_.pending_bytes());
}

void FastTokenHandler::acks_sent() {
    const auto now = context_.now.steady;
    if (!context_.config.remote_ledger && !writer_.is_all_durable())
        gathering_.sync_took(now - std::exchange(syncing_since_, now));
    gathering_.acks_sent(context_.actions, now);
}

void FastTokenHandler::bid_and_close() {
    gathering_.end();
    auto& bids = held_->open->bids;
    others_bid_ = !bids.empty();
    add_bid(clients_.make_bid(context_.config.opener_bid_bytes(), true, true));
    direct_.move_copies_to(bids);
    const bool is_lone = !others_bid_ && bids.size() == 1 && bids.front().node != self();
    handover_.round_closed(is_lone ? std::optional{bids.front().node} : std::nullopt);
    close_round();
}

/// Keeps the token if possible. Otherwise, opens the next round, so that the lap that delivers the result also collects
/// votes. It leaves that to the next member if the token is being handed over, or if the others are busy.
void FastTokenHandler::pass_on(OpenRound finished) {
    standing_.result_added(held_->closed, context_.now.steady + context_.config.timing.hold_token);
    const bool hands_over = handover_.take_if_due(woken_by_);
    if (hands_over) woken_by_ = 0;
    if (!hands_over && may_keep_token(finished)) {
        held_->open = StandingVotes::reopened(std::move(finished));
        if (solo()) held_->closed.clear();
        return rest();
    }
    const bool is_our_turn = !finished.full && (clients_.has_work() || (!others_bid_ && !hands_over));
    if (is_our_turn) open_round();
    else forward();
}

/// The token must move if a member has requests that did not fit in its wake. It must also move if the round contained
/// only duplicates, because the member that sent them has missed a result.
bool FastTokenHandler::may_keep_token(const OpenRound& finished) const {
    if (!held_->closed.back().result) return false;
    const bool is_wanted = finished.full || others_bid_ || woken_by_ != 0;
    return solo() || (!is_wanted && standing_.may_keep(held_->closed, context_.now.steady));
}

void FastTokenHandler::ticked() {
    if (keeps_results() && context_.now.steady >= standing_.deliver_at() && !has_bids_here()) open_round();
    else TokenHandler::ticked();
}

std::optional<Instant> FastTokenHandler::next_wakeup() const {
    if (gathering_.until() && has_bids_here()) return gathering_.until();
    auto soonest = TokenHandler::next_wakeup();
    if (keeps_results() && !has_bids_here()) sooner(soonest, standing_.deliver_at());
    return soonest;
}

// --- without the token -----------------------------------------------------------------------------

/// A member that has sent copies of all its requests needs neither the token nor a WakeAck.
void FastTokenHandler::wake_arrived(NodeId from, const Wake& wake) {
    if (wake.is_ping()) return TokenHandler::wake_arrived(from, wake);
    direct_.add(from, wake);
    gathering_.request_came(context_.now.steady);
    if (!wake.all) TokenHandler::wake_arrived(from, wake);
}

void FastTokenHandler::notify(NodeId member, Round durable) {
    DurableNotice notice{durable, view_.epoch, {}};
    // If the results do not all fit, a lap delivers the rest.
    if (held_ && !direct_.add_results(member, held_->closed, notice)) woken_by_ |= bit_of(member);
    context_.send(member, std::move(notice));
}

void FastTokenHandler::results_arrived(NodeId holder, std::vector<RoundResult> results) {
    if (held_ || results.empty() || results.back().round <= context_.tip.round) return;
    for (auto& result : results) {
        if (result.round <= context_.tip.round) continue;
        // We missed an earlier DurableNotice, so this result cannot be applied. Our next wake will request the token,
        // which carries all the results.
        if (!result.continues(context_.tip.round)) return;
        writer_.enter(result.segment);
        apply_round(result, holder);
    }
    wait_.holder_is(holder);
    wait_.served();
}

void FastTokenHandler::apply_round(RoundResult& result, NodeId writer) {
    TokenHandler::apply_round(result, writer);
    hint_.round_of(writer, context_.now.steady);
    if (writer_.is_all_durable()) syncing_since_ = context_.now.steady;
    if (writer == self() && context_.config.remote_ledger)
        gathering_.append_took(context_.now.steady - writer_.committing_since());
}

std::optional<NodeId> FastTokenHandler::holder_hint() const { return hint_.for_clients_of(self()); }

void FastTokenHandler::check_invariants() const {
    TokenHandler::check_invariants();
    // The group commit timer only runs while the token rests here.
    ANEL_ASSERT(!gathering_.until() || is_resting_);
}

}  // namespace anel
