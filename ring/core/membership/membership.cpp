#include "ring/core/membership/membership.hpp"

#include "common/base/assert.hpp"

namespace anel {

Membership::Membership(Context& context, Clients& clients, TokenHandler& token_handler)
    : context_{context},
      clients_{clients},
      token_handler_{token_handler},
      excluded_{context.config.self},
      calling_{context, excluded_} {}

void Membership::start() {
    context_.highest = context_.tip.epoch;
    since_ = context_.now.steady;
    no_ring_at_ = since_ + context_.config.timing.no_ring_after;
    calling_.begin();
}

void Membership::go(Stage stage) {
    stage_ = stage;
    since_ = context_.now.steady;
}

Phase Membership::phase() const {
    switch (stage_) {
        case Stage::searching: return calling_.phase();
        case Stage::entering: return Phase::entering;
        case Stage::operational: return Phase::operational;
        case Stage::stopped: break;
    }
    return Phase::stopped;
}

// --- without a ring ------------------------------------------------------------------------------

/// Drops the epoch's token and this node's bid in it.
void Membership::leave_epoch() {
    if (stage_ == Stage::operational) no_ring_at_ = context_.now.steady + context_.config.timing.no_ring_after;
    ending_.had_token = stage_ == Stage::operational;
    ending_.was_brief = context_.now.steady < entered_at_ + brief_time();
    token_handler_.end();
    clients_.epoch_left();
}

/// Leaves the current epoch, if any, and starts looking for a new ring.
///
/// The links stay open until the next view, because neighbors interpret a closed link as a crash. If node 1 closed its
/// links now, node 2 might notice that before receiving the Suspect message, and wrongly report node 1 as the cause.
void Membership::seek() {
    if (in_epoch()) leave_epoch();
    go(Stage::searching);
    admit_at_.reset();
    beat_at_.reset();
    callers_.clear();  // nodes whose Call we have not answered will send it again
    calling_.begin();
}

void Membership::living_nodes(const LivingNodes& found) {
    calling_.living_nodes(found);
    if (stage_ == Stage::searching) calling_.advance();
    else if (stage_ == Stage::operational && coordinates()) check_missing();
}

void Membership::call_arrived(NodeId from, Incarnation incarnation, const Call& call) {
    if (excluded(from)) return;
    calling_.heard_of(from);
    if (in_epoch()) {
        // A member only sends a Call after it has left the epoch. Check `highest` to ignore a delayed Call that was
        // sent before this epoch began.
        const bool left_it = view_->has(from, incarnation) && call.highest >= view_->epoch;
        if (left_it || call.highest > view_->epoch) {
            seek();
        } else if (stage_ == Stage::entering || token_handler_.token_is_alive()) {
            send_ring_works(from);
            return;
        } else {
            callers_.insert(from);  // reply once the token holder responds
            token_handler_.probe();
            return;
        }
    } else if (excluded(context_.config.self)) {
        return;  // our links are failing, so let the others form a ring without us
    }
    // Do not answer while our ledger access is hung. We could not catch up, so the new ring would be unable to start.
    if (context_.ledger_hangs()) return;
    context_.highest = std::max(context_.highest, call.highest);
    calling_.call_arrived(from, call);
}

void Membership::answer_arrived(NodeId from, Incarnation incarnation, const Answer& answer) {
    calling_.answer_arrived(from, incarnation, answer);
}

void Membership::ring_works_arrived(NodeId from, Incarnation incarnation, const RingWorks& works) {
    const bool newer = !view_ || works.epoch > view_->epoch;
    context_.highest = std::max(context_.highest, works.epoch);
    if (in_epoch()) {
        if (!newer) return;
        seek();
    }
    if (works.coordinator == context_.config.self || phase() == Phase::granting || phase() == Phase::stopped) return;
    calling_.ring_lives();
    calling_.again(context_.adapted(&Timing::call_again));
    // Comparing epoch numbers is not enough, because they are reused after the ledger is restored from a snapshot.
    if (view_ && works.epoch == view_->epoch && works.coordinator == view_->coordinator &&
        view_->has(from, incarnation)) {
        // We have left this epoch, but the other members have not noticed. They would answer every Join with RingWorks,
        // so tell them to end the epoch instead.
        send_to_members(Suspect{view_->epoch, SuspectReason::join, context_.config.self});
    } else if (!excluded(works.coordinator)) {  // do not try to join a coordinator that we have excluded
        // Joining pauses the ring until we have caught up with the ledger. To keep that pause short, catch up first,
        // and send Join afterwards from ask_to_join().
        const bool reads = std::exchange(coordinator_to_join_, works.coordinator).has_value();
        if (!reads) context_.act(CatchUp{context_.tip.round, works.epoch});
    }
}

void Membership::ask_to_join() {
    const auto coordinator = std::exchange(coordinator_to_join_, std::nullopt);
    if (coordinator) calling_.ask_to_join(*coordinator);
}

// --- entering ------------------------------------------------------------------------------------

void Membership::view_arrived(NodeId from, const View& view) {
    if (view.coordinator != from || view.members.empty()) return;
    if (view.epoch < context_.highest || (view_ && view.epoch <= view_->epoch)) return;
    if (!view.has(context_.config.self, context_.incarnation)) return;
    if (!calling_.has_offered(view.find(context_.config.self)->link_address)) return;
    if (in_epoch()) leave_epoch();
    enter(view);
    context_.act(CatchUp{context_.tip.round, view.epoch});
}

/// Returns true if the view `now` immediately follows `before` and still contains all of its members. In that case, the
/// node that timed out was merely slow. Views that are further apart do not count, because a node that missed a whole
/// epoch really was unresponsive.
bool Membership::nobody_is_gone(const View& before, const View& now) {
    if (now.epoch != before.epoch.next()) return false;
    return std::ranges::all_of(before.members,
                               [&](const Member& known) { return now.has(known.id, known.incarnation); });
}

/// Increases the timeouts if the last epoch ended because a healthy node was suspected. nobody_is_gone() cannot detect
/// this on a very slow machine, where some members always miss the next view. We therefore also increase the timeouts
/// if several epochs in a row time out quickly without a link failure.
void Membership::learn_from_ending(const View& next) {
    const auto ending = std::exchange(ending_, {});
    if (!ending.was_brief || (ending.had_token && !ending.was_silent)) brief_epochs_ = 0;
    else if (ending.was_silent && !ending.link_failed) ++brief_epochs_;
    if (ending.was_silent && (nobody_is_gone(*view_, next) || brief_epochs_ > 1)) context_.note_false_suspicion();
    // A member whose link failed was left out on purpose.
    if (view_ && !ending.link_failed) learn_from_returns(*view_, next);
}

/// Increases the timeouts if a member that was left out is back within a few timeouts, without having restarted.
///
/// For example, on a narrow line, node 0's token takes a second to reach node 1, so the epoch times out. Node 0's Call
/// waits behind that token, and the next view lacks node 1. When node 1 joins, the Call waits behind another token, and
/// the view lacks node 2. Without longer timeouts, this would go on forever.
void Membership::learn_from_returns(const View& before, const View& next) {
    const auto now = context_.now.steady;
    std::erase_if(left_out_, [&](const LeftOut& one) { return now >= one.until; });
    const auto is_back = [&](const LeftOut& one) { return next.has(one.id, one.incarnation); };
    if (std::erase_if(left_out_, is_back) > 0) context_.note_false_suspicion();
    for (const auto& member : before.members) {
        if (!next.has(member.id, member.incarnation))
            left_out_.push_back({member.id, member.incarnation, now + brief_time()});
    }
}

/// Enters the granted epoch as its coordinator. The grant is discarded if another node obtained a newer epoch while
/// this node was reading the ledger.
void Membership::granted(const Grant& grant, Epoch newest) {
    if (!calling_.takes_answer()) return;
    if (newest > grant.epoch) return calling_.grant_refused({newest, false});
    enter(calling_.view_of(grant));
    send_views();
    caught_up();
}

void Membership::enter(const View& view) {
    if (inbound_) context_.act(CloseLink{*inbound_});
    if (outbound_) context_.act(CloseLink{*outbound_});
    outbound_.reset();
    learn_from_ending(view);
    entered_at_ = context_.now.steady;
    view_ = view;
    const auto inbound = calling_.end(view.find(context_.config.self)->link_address);
    ANEL_ASSERT(inbound);
    inbound_ = inbound->link;
    context_.highest = view.epoch;
    ready_.clear();
    callers_.clear();
    inbound_works_ = outbound_works_ = view.members.size() == 1;
    caught_up_ = outbound_failed_ = false;
    go(Stage::entering);
    if (view.members.size() > 1) {
        outbound_ = context_.new_link();
        context_.act(ConnectLink{*outbound_, successor().link_address});
        send_link_hello();
    }
    repeat_at_ = context_.after(&Timing::link_hello_resend);
    if (inbound->early_hello) link_hello_arrived(*inbound_, *inbound->early_hello);
}

void Membership::caught_up() {
    // A ledger read that started before we entered the view may have missed rounds, so wait for the next read.
    if (stage_ != Stage::entering || context_.ledger_wait.is_waiting() || context_.tip.epoch < view_->epoch) return;
    caught_up_ = true;
    context_.tip.epoch = view_->epoch;
    token_handler_.begin(*view_, outbound_);
    clients_.bid_again();
    ready_if_linked();
}

void Membership::send_link_hello() {
    context_.act(SendLink{*outbound_, LinkHello{view_->epoch, context_.config.self, context_.incarnation}});
}

void Membership::send_views() {
    for (const auto& known : view_->members) {
        if (known.id != context_.config.self && !ready_.contains(known.id)) context_.send(known.id, NewView{*view_});
    }
}

void Membership::link_hello_arrived(LinkId link, const LinkHello& hello) {
    calling_.keep_early_hello(link, hello);
    if (!is_inbound(link) || hello.epoch != view_->epoch) return;
    if (hello.from != predecessor().id || hello.incarnation != predecessor().incarnation) return;
    inbound_works_ = true;
    if (outbound_failed_ && accuse_successor()) return;
    context_.act(SendLink{link, LinkWelcome{view_->epoch, context_.config.self, context_.incarnation}});
    ready_if_linked();
}

void Membership::link_welcome_arrived(LinkId link, const LinkWelcome& welcome) {
    if (late_link_ && link == late_link_->link) {
        // The link works after all, so our timeout was too short.
        context_.note_false_suspicion();
        excluded_.link_works(late_link_->successor);
        context_.act(CloseLink{link});
        late_link_.reset();
    }
    if (!is_outbound(link) || welcome.epoch != view_->epoch) return;
    if (welcome.from != successor().id || welcome.incarnation != successor().incarnation) return;
    outbound_works_ = true;
    ready_if_linked();
}

void Membership::ready_if_linked() {
    if (stage_ != Stage::entering || !caught_up_ || !inbound_works_ || !outbound_works_) return;
    if (coordinates()) {
        ready_.insert(context_.config.self);
        start_if_all_ready();
    } else {
        context_.send(view_->coordinator, Ready{view_->epoch});
    }
}

void Membership::ready_arrived(NodeId from, const Ready& ready) {
    if (stage_ != Stage::entering || !coordinates() || ready.epoch != view_->epoch || !view_->find(from)) return;
    ready_.insert(from);
    start_if_all_ready();
}

void Membership::start_if_all_ready() {
    if (ready_.size() != view_->members.size()) return;
    token_came();
    token_handler_.start();
}

void Membership::token_came() {
    if (stage_ != Stage::entering) return;
    go(Stage::operational);
    excluded_.own_links_work();
    for (const auto& known : view_->members) excluded_.link_works(known.id);
    if (coordinates()) check_missing();
}

/// Handles live nodes that are outside this ring. They may be unable to reach us, so the coordinator writes heartbeats
/// to the register to keep them from forming their own ring. They may also be idle and unaware that their epoch has
/// ended, so the coordinator periodically sends them RingWorks.
void Membership::check_missing() {
    const auto now = context_.now.steady;
    const bool is_notice_due = now >= notify_missing_at_;
    if (is_notice_due) notify_missing_at_ = now + context_.config.timing.no_ring_after;
    bool all_here = true;
    for (const auto node : calling_.living()) {
        if (view_->find(node)) continue;
        all_here = false;
        if (is_notice_due && !excluded(node)) send_ring_works(node);
    }
    if (all_here) beat_at_.reset();
    else if (!beat_at_) beat_at_ = now;
}

/// Returns how long to wait for an epoch's first token. The coordinator waits slightly longer, so that a member with a
/// failed link can report it first.
Duration Membership::start_timeout() const {
    const auto timeout = context_.adapted(&Timing::token_timeout);
    return coordinates() ? timeout * 5 / 4 : timeout;
}

/// Reports that the link to the successor never came up, which temporarily excludes the successor (see Exclusions). We
/// only do this if our inbound link works. If neither link works, the fault is probably ours, and we would exclude a
/// healthy member.
/// @return true if the failure was reported, which ends the epoch
bool Membership::accuse_successor() {
    if (!inbound_works_ || outbound_works_) return false;
    const auto cause = excluded_.cause_of_dead_link(successor().id);
    if (late_link_) context_.act(CloseLink{std::exchange(late_link_, std::nullopt)->link});
    if (!outbound_failed_) late_link_ = LateLink{*std::exchange(outbound_, std::nullopt), successor().id};
    suspect({SuspectReason::link_failed, cause});
    if (cause == context_.config.self) leave_out(cause);
    return true;
}

void Membership::leave_out(NodeId node) {
    excluded_.add(node, context_.now.steady, context_.config.timing.token_timeout);
}

void Membership::start_overdue() {
    if (!accuse_successor()) suspect({SuspectReason::start_overdue, context_.config.self});
}

// --- a view change that waits for a ledger (docs/internals/decisions/0065) ---------------------------------

/// Returns when to send the next Waiting message. Returns nullopt if the view change is not waiting for this node's
/// ledger, or if the ledger is hung.
std::optional<Instant> Membership::waiting_due_at() const {
    const bool is_granting = phase() == Phase::granting;
    const bool is_reading = stage_ == Stage::entering && context_.ledger_wait.is_waiting();
    if ((!is_granting && !is_reading) || context_.ledger_hangs()) return std::nullopt;
    const auto began = is_granting ? calling_.granting_since() : entered_at_;
    return std::max(began, waiting_sent_at_) + context_.config.timing.waiting_resend;
}

void Membership::send_waiting() {
    waiting_sent_at_ = context_.now.steady;
    const Waiting waiting{in_epoch() ? view_->epoch : Epoch{}, context_.ledger_is_away()};
    extend_view_change(waiting);
    if (in_epoch()) send_to_members(waiting);
    else calling_.repeat_call(waiting);
}

bool Membership::waiting_arrived(NodeId from, Incarnation incarnation, const Waiting& waiting) {
    if (in_epoch()) {
        if (waiting.epoch != view_->epoch || !view_->has(from, incarnation)) return false;
    } else {
        if (waiting.epoch != Epoch{} || excluded(from)) return false;
        calling_.wait_for_grant(from);
    }
    extend_view_change(waiting);
    return true;
}

/// Restarts the timeout for the first token. Also keeps clients waiting instead of rejecting them, since no other node
/// could serve them sooner. Clients are still rejected if the ledger is unreachable or the disk is full.
void Membership::extend_view_change(const Waiting& waiting) {
    const auto now = context_.now.steady;
    if (stage_ == Stage::entering) since_ = now;
    if (now >= no_ring_at_ || waiting.ledger_away || disk_full()) return;
    no_ring_at_ = std::max(no_ring_at_, now + context_.config.timing.token_timeout);
}

// --- the end of an epoch -------------------------------------------------------------------------

void Membership::suspect(const Suspicion& suspicion) {
    if (!in_epoch()) return;
    const Suspect message{view_->epoch, suspicion.reason, suspicion.about};
    send_to_members(message);
    record(message);
    seek();
}

void Membership::suspect_arrived(NodeId from, Incarnation incarnation, const Suspect& suspect) {
    if (!view_) return;
    if (suspect.epoch < view_->epoch && in_epoch()) {
        send_ring_works(from);
        return;
    }
    if (suspect.epoch != view_->epoch || !view_->has(from, incarnation)) return;
    record(suspect);
    if (!in_epoch()) return;
    // The sender timed out waiting for the first token, but does not know which link failed. Check whether the link to
    // our successor is the cause.
    const bool known_why =
        suspect.reason == SuspectReason::start_overdue && stage_ == Stage::entering && accuse_successor();
    if (!known_why) seek();
    // The coordinator ended the epoch to admit a node, so give it time to invite us to the new ring.
    if (suspect.reason == SuspectReason::join && from == view_->coordinator) {
        calling_.again(context_.adapted(&Timing::call_stagger));
    }
}

/// Remembers why the epoch ended, so that the next epoch can adjust its timeouts or exclude a node.
void Membership::record(const Suspect& suspect) {
    // A link that does not come up in time also counts as a timeout.
    const bool link_failed = suspect.reason == SuspectReason::link_failed;
    ending_.link_failed |= link_failed;
    ending_.was_silent |=
        link_failed || suspect.reason == SuspectReason::token_overdue || suspect.reason == SuspectReason::start_overdue;
    if (link_failed && suspect.about != context_.config.self) leave_out(suspect.about);
}

/// If an established link drops, the neighbor is gone. If the link was never established, the neighbor may be alive but
/// unreachable on that port, so the next view would fail too. We report that case as `link_failed`, but only after our
/// inbound link has shown that our own network works.
void Membership::link_dropped(LinkId link) {
    if (late_link_ && link == late_link_->link) late_link_.reset();
    if (is_inbound(link)) {
        suspect({SuspectReason::link_dropped, predecessor().id});
    } else if (is_outbound(link) && outbound_works_) {
        suspect({SuspectReason::link_dropped, successor().id});
    } else if (is_outbound(link) && !accuse_successor()) {
        outbound_failed_ = true;
        send_to_members(Join{view_->epoch});  // if there is a newer epoch, the replies will tell us
    }
}

void Membership::join_arrived(NodeId from, Incarnation incarnation) {
    if (stage_ != Stage::operational || excluded(from)) return;
    if (!coordinates() || view_->has(from, incarnation)) {
        // Either we are not the coordinator, or the sender is already a member (it was paused, or the message is
        // stale).
        send_ring_works(from);
        return;
    }
    calling_.heard_of(from);
    // Delay the view change briefly, so that other nodes can join at the same time. On a slow disk, wait long enough
    // for a few syncs, so that clients still get acks between view changes. A remote ledger gets less time, because two
    // outages in a row look like a slow disk.
    if (admit_at_) return;
    joiner_ = from;
    const auto delay = context_.ledger_wait.scaled(context_.adapted(&Timing::admit_after));
    const auto& timing = context_.config.timing;
    const auto delay_max = context_.config.remote_ledger ? timing.no_ring_after : timing.ledger_timeout;
    admit_at_ = std::max(context_.now.steady, since_ + std::min(delay, delay_max));
    if (*admit_at_ <= context_.now.steady) admit(from);
}

/// Ends the epoch to admit new nodes, and invites all live nodes to the next view.
void Membership::admit(NodeId joiner) {
    suspect({SuspectReason::join, joiner});
    calling_.begin_first();
}

void Membership::answer_callers() {
    if (!in_epoch()) return;
    for (const auto caller : std::exchange(callers_, {})) send_ring_works(caller);
}

/// A timeout that expired while this process was paused does not mean that another node has failed. Restart the
/// timeouts, and ask the members whether there is a newer epoch.
void Membership::was_asleep() {
    if (in_epoch()) {
        since_ = context_.now.steady;
        send_to_members(Join{view_->epoch});
    } else if (phase() == Phase::seeking || phase() == Phase::calling) {
        calling_.ring_lives();
        calling_.again(context_.adapted(&Timing::call_stagger));
    }
}

void Membership::leave() {
    context_.act(Deregister{});
    if (view_) send_to_members(Suspect{view_->epoch, SuspectReason::leave, context_.config.self});
    stage_ = Stage::stopped;
}

// --- time ----------------------------------------------------------------------------------------

void Membership::ticked() {
    const auto now = context_.now.steady;
    if (const auto due = waiting_due_at(); due && now >= *due) send_waiting();
    switch (stage_) {
        case Stage::searching: calling_.ticked(); break;
        case Stage::entering:
            if (now >= since_ + start_timeout()) {
                start_overdue();
            } else if (now >= repeat_at_) {
                repeat_at_ = context_.after(&Timing::link_hello_resend);
                if (outbound_ && !outbound_works_) send_link_hello();
                if (coordinates()) send_views();
                else ready_if_linked();
            }
            break;
        case Stage::operational:
            if (admit_at_ && now >= *admit_at_) {
                admit(joiner_);
            } else if (beat_at_ && now >= *beat_at_) {
                beat_at_ = now + context_.config.timing.ring_beat;
                context_.act(SendHeartbeat{});
                context_.act(ReadRegister{});
                may_be_over_ = true;
            }
            break;
        case Stage::stopped: break;
    }
}

std::optional<Instant> Membership::next_wakeup() const {
    auto soonest = waiting_due_at();
    switch (stage_) {
        case Stage::searching:
            if (calling_.phase() != Phase::granting) sooner(soonest, calling_.next_wakeup());
            break;
        case Stage::entering:
            sooner(soonest, repeat_at_);
            sooner(soonest, since_ + start_timeout());
            break;
        case Stage::operational:
            sooner(soonest, admit_at_);
            sooner(soonest, beat_at_);
            break;
        case Stage::stopped: break;
    }
    return soonest;
}

void Membership::send_to_members(const Control& message) {
    for (const auto& known : view_->members) {
        if (known.id != context_.config.self) context_.send(known.id, message);
    }
}

}  // namespace anel
