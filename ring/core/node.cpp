#include "ring/core/node.hpp"

#include "common/base/assert.hpp"
#include "ring/core/clients/clients.hpp"
#include "ring/core/context.hpp"
#include "ring/core/ledger_outage.hpp"
#include "ring/core/membership/membership.hpp"
#include "ring/core/token/token_handler.hpp"

namespace anel {
namespace {

constexpr auto leaving_text = "this node is leaving the ring; try another one";
constexpr auto no_ring_text = "this node cannot reach the ring now; try another one";
constexpr auto no_space_text = "the ledger's disk is full, so the nodes cannot form a ring";
constexpr auto ledger_away_text =
    "the replicated ledger is not accepting writes, possibly during a leader election; try another node, or try again "
    "in a few seconds";

}  // namespace

std::string_view name_of(Phase phase) {
    switch (phase) {
        case Phase::seeking: return "seeking";
        case Phase::calling: return "calling";
        case Phase::granting: return "granting";
        case Phase::entering: return "entering";
        case Phase::operational: return "operational";
        case Phase::stopped: return "stopped";
    }
    return "unknown";
}

/// Wires the core together. Membership manages epochs, TokenHandler moves the token, and Clients supplies bids and
/// sends replies. Each step passes its input to one of them in handle(), and then starts whatever has become due in
/// finish_step().
class Node::Body {
public:
    Body(NodeConfig config, Incarnation incarnation, const History& loaded, std::mt19937_64 random, Moment now)
        : context_{.config = std::move(config), .incarnation = incarnation, .random = random, .now = now},
          clients_{context_},
          token_handler_{context_, clients_},
          membership_{context_, clients_, token_handler_} {
        apply_history(loaded);
        membership_.start();
    }
    Body(const Body&) = delete;  // the members hold references to each other
    Body& operator=(const Body&) = delete;
    ~Body() = default;

    Actions step(const Input& input, Moment now) {
        if (membership_.phase() == Phase::stopped) return {};
        context_.now.steady = std::max(context_.now.steady, now.steady);
        context_.now.wall_us = now.wall_us;
        if (due_ && context_.now.steady > *due_ + context_.adapted(&Timing::asleep)) {
            token_handler_.forgive();
            membership_.was_asleep();
        }
        work_waits_ = false;
        context_.keys.expire(context_.now.steady);
        context_.ledger_wait.answered(input, context_.now.steady);
        outage_.input_arrived(input);
        std::visit([&](const auto& kind) { handle(kind); }, input);
        if (context_.config.decided_is_durable()) {
            raise_durable(context_.tip.round);
            if (std::holds_alternative<RoundWritten>(input)) handle(BecameDurable{context_.tip.round});
        }
        finish_step();
        context_.ledger_wait.asked(context_.actions, context_.now.steady);
        due_ = next_wakeup();
        // A missed deadline is taken to mean that the process was paused. Move it up to the current time, so that the
        // next step does not detect the same pause again.
        if (due_) due_ = std::max(*due_, context_.now.steady);
        return std::exchange(context_.actions, {});
    }

    void set_rotation(const OutputRotation& rotation) {
        if (rotation.seconds != context_.config.rotation.seconds) {
            context_.period_has_text = context_.tip.sequence.value != 0;
        }
        context_.config.rotation = rotation;
    }

    void drop_keys() { context_.keys.clear(); }

    [[nodiscard]] std::optional<Instant> next_wakeup() const {
        if (membership_.phase() == Phase::stopped) return std::nullopt;
        auto soonest = membership_.next_wakeup();
        if (operational()) {
            sooner(soonest, token_handler_.next_wakeup());
            if (!poll_) sooner(soonest, clients_.next_wakeup());
            sooner(soonest, context_.check_free_space_at);
        } else if (!is_outside_ && !leave_until_) {
            sooner(soonest, membership_.no_ring_at());
        }
        sooner(soonest, leave_until_);
        sooner(soonest, context_.keys.next_expiry());
        if (!leave_until_) sooner(soonest, outage_.begins_at());
        sooner(soonest, outage_.next_wakeup());
        if (work_waits_) sooner(soonest, context_.now.steady);
        return soonest;
    }

    [[nodiscard]] NodeStatus status() const {
        const bool in_view = membership_.in_epoch();
        return {.phase = membership_.phase(),
                .leaving = leave_until_.has_value(),
                .refuses_all = clients_.refusing(),
                .readiness = readiness(),
                .view = in_view ? membership_.view() : std::nullopt,
                .tip = context_.tip,
                .durable = context_.durable,
                .holder = token_handler_.holds(),
                .parked = token_handler_.parked(),
                .overdue_after = context_.overdue_after(),
                .pending_messages = clients_.pending_messages(),
                .pending_bytes = clients_.pending_bytes(),
                .sessions = context_.sessions.size(),
                .clients = clients_.known(),
                .resumable_sessions =
                    context_.sessions.resumable_since(context_.now.wall_us - context_.config.session_idle_us),
                .early_eviction_at = context_.early_eviction_at,
                .idempotency_keys = context_.keys.size(),
                .idempotency_window = idempotency_window(),
                .refuses_keys = clients_.refuses_keys()};
    }

    [[nodiscard]] NodeWaits waits() const {
        return {.durable = context_.durable,
                .for_ledger = context_.ledger_wait.is_waiting() || written_ > context_.durable,
                .has_clients = !clients_.idle()};
    }

    [[nodiscard]] std::optional<Round> durable_round() const {
        return operational() ? std::optional{context_.durable} : std::nullopt;
    }

    [[nodiscard]] std::optional<TokenSeen> held_token() const {
        if (!token_handler_.holds()) return std::nullopt;
        TokenSeen seen;
        seen.observe(*token_handler_.held());
        return seen;
    }

    [[nodiscard]] std::optional<NodeId> holder_hint() const {
        return operational() ? token_handler_.holder_hint() : std::nullopt;
    }
    [[nodiscard]] bool may_sync_in_loop() const { return token_handler_.may_sync_in_loop(); }

    [[nodiscard]] std::vector<Connection> unanswered_texts() const { return clients_.unanswered_texts(); }
    [[nodiscard]] Snapshot snapshot() const {
        const auto& entries = context_.sessions.by_idleness();
        return {context_.tip.round,   context_.tip.sequence,
                context_.tip.wall_us, {entries.begin(), entries.end()},
                context_.keys.all(),  context_.keys.window_start_us()};
    }

private:
    [[nodiscard]] bool operational() const { return membership_.phase() == Phase::operational; }
    [[nodiscard]] std::optional<std::chrono::seconds> idempotency_window() const {
        const auto start_us = context_.keys.window_start_us();
        if (start_us == 0) return std::nullopt;
        return std::chrono::seconds{std::max<WallTime>(context_.now.wall_us - start_us, 0) / 1'000'000};
    }
    [[nodiscard]] Readiness readiness() const {
        if (leave_until_) return Readiness::leaving;
        if (operational() ? context_.check_free_space_at.has_value() : membership_.disk_full())
            return Readiness::no_space;
        if (outage_.refuses_clients())
            return has_joined_ && outage_.may_be_slow() ? Readiness::slow_ledger : Readiness::no_ledger;
        if (!has_joined_) return Readiness::no_ring;
        if (clients_.refusing()) return Readiness::slow_ledger;
        return clients_.without_sync() || context_.ledger_hangs() ? Readiness::no_sync : Readiness::ready;
    }

    // --- timers, and messages from nodes and clients -------------------------------------------------

    void handle(const Ticked&) {
        membership_.ticked();
        if (operational()) token_handler_.ticked();
    }
    void handle(const ControlArrived& arrived) {
        if (arrived.from == context_.config.self) return;
        std::visit(
            Overloaded{
                [&](const Call& call) { membership_.call_arrived(arrived.from, arrived.incarnation, call); },
                [&](const Answer& answer) { membership_.answer_arrived(arrived.from, arrived.incarnation, answer); },
                [&](const RingWorks& works) {
                    membership_.ring_works_arrived(arrived.from, arrived.incarnation, works);
                },
                [&](const Join&) { membership_.join_arrived(arrived.from, arrived.incarnation); },
                [&](const NewView& message) { membership_.view_arrived(arrived.from, message.view); },
                [&](const Ready& ready) { membership_.ready_arrived(arrived.from, ready); },
                [&](const Suspect& suspect) {
                    membership_.suspect_arrived(arrived.from, arrived.incarnation, suspect);
                },
                [&](const Wake& wake) {
                    const bool of_member = membership_.is_member(arrived.from, arrived.incarnation);
                    if (operational() && of_member && wake.epoch == membership_.view()->epoch) {
                        token_handler_.wake_arrived(arrived.from, wake);
                        work_waits_ = true;
                    }
                },
                [&](const WakeAck& ack) {
                    if (!operational() || ack.epoch != membership_.view()->epoch) return;
                    if (!token_handler_.wake_acked(ack)) return;
                    if (ack.ledger_away) outage_.reported();
                    membership_.answer_callers();
                },
                [&](const Waiting& waiting) {
                    if (membership_.waiting_arrived(arrived.from, arrived.incarnation, waiting) && waiting.ledger_away)
                        outage_.reported();
                },
                // Accept this notice only from members, since they are known to share our ledger. Dropping a notice is
                // harmless, because we request missing results again and eventually check the journal ourselves.
                [&](const DurableNotice& notice) {
                    if (!membership_.is_member(arrived.from, arrived.incarnation)) return;
                    auto* fast = token_handler_.fast();
                    if (fast && operational() && notice.epoch == membership_.view()->epoch) {
                        fast->results_arrived(arrived.from, notice.results);
                    }
                    raise_durable(notice.round);
                },
            },
            arrived.message);
    }
    void handle(const LinkBound& bound) { membership_.link_bound(bound.link, bound.address); }
    void handle(const LinkDropped& dropped) { membership_.link_dropped(dropped.link); }
    void handle(const LinkArrived& arrived) {
        std::visit(Overloaded{
                       [&](const LinkHello& hello) { membership_.link_hello_arrived(arrived.link, hello); },
                       [&](const LinkWelcome& welcome) { membership_.link_welcome_arrived(arrived.link, welcome); },
                       [&](const HopQuery& query) {
                           if (is_from_predecessor(arrived.link, query.epoch) && token_handler_.has_seen(query.hop))
                               context_.act(SendLink{arrived.link, HopAck{query.epoch, query.hop}});
                       },
                       [&](const HopAck& ack) {
                           if (membership_.is_outbound(arrived.link)) token_handler_.hop_acked(ack);
                       },
                       [&](const Token& token) { handle_token(arrived.link, token); },
                   },
                   arrived.message);
    }
    [[nodiscard]] bool is_from_predecessor(LinkId link, Epoch epoch) const {
        return membership_.is_inbound(link) && membership_.may_take_token() && epoch == membership_.view()->epoch;
    }
    /// Drops a token that belongs to another epoch or link, or that we have already seen.
    void handle_token(LinkId link, const Token& token) {
        if (!is_from_predecessor(link, token.epoch) || token_handler_.has_seen(token.hop)) return;
        membership_.token_came();
        membership_.answer_callers();
        for (const auto& closed : token.closed) {
            if (closed.durable && closed.result) raise_durable(closed.result->round);
        }
        token_handler_.token_arrived(token);
    }
    void handle(const ClientArrived& arrived) {
        clients_.arrived(arrived);
        if (auto* fast = token_handler_.fast()) fast->request_arrived(arrived.connection);
        work_waits_ = true;
    }
    void handle(const LeaveAsked&) { leave_within(context_.config.timing.leave_timeout); }
    void handle(const LeaveForced&) { leave_within({}); }
    void leave_within(Duration timeout) {
        const Instant deadline = context_.now.steady + timeout;
        if (!leave_until_) clients_.refuse_new(RejectCode::shutting_down, leaving_text);
        leave_until_ = std::min(leave_until_.value_or(deadline), deadline);
    }

    // --- answers from the ledger and the register ----------------------------------------------------

    void handle(const BecameDurable& durable) {
        raise_durable(durable.round);
        token_handler_.became_durable(durable.round);
    }
    /// With a remote ledger, a sync of the local replica does not show that the servers are making progress.
    void handle(const SyncEnded& sync) {
        if (!context_.config.remote_ledger) context_.ledger_wait.progressed(sync.took, context_.now.steady);
    }
    void handle(const FreeSpaceFound&) { context_.check_free_space_at.reset(); }
    void handle(const ForeignTextFound&) {
        if (operational()) membership_.suspect({SuspectReason::epoch_must_end, context_.config.self});
    }
    void handle(const LivingNodes& found) { membership_.living_nodes(found); }
    void handle(const Granted& granted) {
        apply_history(granted.history);
        membership_.granted(granted.grant, context_.tip.epoch);
    }
    void handle(const GrantRefused& refused) { membership_.grant_refused(refused); }
    void handle(const CaughtUp& caught_up) {
        apply_history(caught_up.history);
        membership_.ask_to_join();
        membership_.caught_up();
    }
    void handle(const RoundWritten& written) {
        token_handler_.round_written(written.hash);
        written_ = context_.tip.round;
        work_waits_ = clients_.has_work();
    }
    void handle(const RoundRefused& refused) { token_handler_.round_refused(refused.why); }
    void handle(const OutputFull& full) { token_handler_.output_full(full.record); }
    void handle(const Rotated& rotated) { token_handler_.rotated(rotated.segment); }
    /// Handles the result of polling the journal segment. Starting an epoch syncs all earlier rounds, so the first poll
    /// in an epoch lets us send any acks that were pending when the previous holder died.
    void handle(const SegmentStateRead& read) {
        const auto poll = std::exchange(poll_, std::nullopt);
        if (!operational()) return;
        if (poll && poll->may_be_stale) {  // possibly outdated, so only use it to detect a sealed segment
            if (read.state.sealed) token_handler_.found_sealed();
            return;
        }
        work_waits_ = clients_.has_work();
        if (read.segment != token_handler_.segment()) {
            clients_.segment_state_read(std::nullopt);  // the result is for an older segment
            return;
        }
        // The ledger has lost rounds that we applied. Before we join another epoch, Ledger::check_contains() says so.
        if (!read.state.sealed && read.state.decided < tip_at_poll_)
            return membership_.suspect({SuspectReason::epoch_must_end, context_.config.self});
        raise_durable(read.state.durable);
        // A sealed segment means that the epoch has ended or the segment was rotated. Only the holder knows which.
        if (read.state.sealed) token_handler_.found_sealed();
        clients_.segment_state_read(read.state.sealed ? std::nullopt : std::optional{read.state.decided});
        // Another node has decided rounds that we have not seen, and one of our clients may be waiting for them.
        if (read.state.decided > context_.tip.round) token_handler_.probe();
        sync_for_the_writer(read);
        // Probe the holder. While all clients are waiting for acks, no node requests the token, so a frozen holder
        // would otherwise go unnoticed.
        if (clients_.misses_sync()) token_handler_.probe();
    }

    /// Syncs the segment on behalf of a writer that may be frozen. Any node can do this, because every round that it
    /// has applied is already in the shared journal and output.txt. A sealed segment is synced by the node that sealed
    /// it.
    void sync_for_the_writer(const SegmentStateRead& read) {
        if (read.state.sealed || read.segment != context_.tip.segment || !clients_.wants_sync()) return;
        context_.act(MakeDurable{read.segment, context_.tip.round});
    }

    void raise_durable(Round round) {
        if (round <= context_.durable) return;
        context_.durable = round;
        outage_.round_became_durable();
        clients_.durable_raised();
    }

    /// Applies the rounds that were read from the ledger.
    void apply_history(const History& history) {
        if (history.snapshot && history.snapshot->round > context_.tip.round) {
            clients_.apply_snapshot(*history.snapshot);
        }
        for (auto result : history.rounds) {
            if (result.round <= context_.tip.round) continue;
            clients_.apply_round(result);
        }
        written_ = {};
        context_.has_many_segments = history.has_many_segments;
        context_.tip.segment = history.tip.segment;
        context_.tip.epoch = std::max(context_.tip.epoch, history.tip.epoch);
    }

    // --- work that becomes due after any input -------------------------------------------------------

    void finish_step() {
        if (!awaits_outcome()) clients_.judge_if_caught_up();
        if (operational()) {
            if (!work_waits_) token_handler_.act_on_work();
            if (const auto suspicion = token_handler_.suspicion()) membership_.suspect(*suspicion);
        }
        if (!awaits_outcome()) {
            serve_or_refuse();
            if (leave_until_) leave_if_done();
            check_free_space();
            read_segment_state_if_needed();
        }
        clients_.check_invariants();
        token_handler_.check_invariants();
    }

    void read_segment_state_if_needed() {
        const bool may_be_over = membership_.take_seal_check();
        if (!operational() || poll_) return;
        if (!clients_.wants_segment_state() && !may_be_over) return;
        poll_ = {token_handler_.segment(), context_.config.polls_disturb_writer() && !clients_.wants_segment_state()};
        tip_at_poll_ = context_.tip.round;
        if (!poll_->may_be_stale) clients_.segment_state_asked();
        context_.act(*poll_);
    }

    void check_free_space() {
        if (!operational() || !context_.check_free_space_at || context_.now.steady < *context_.check_free_space_at)
            return;
        context_.found_no_space();  // sets the time of the next check
        // Require enough space to write the largest batch to both the journal and output.txt.
        context_.act(CheckFreeSpace{2 * context_.config.client_limits.batch_bytes});
    }

    void serve_or_refuse() {
        if (leave_until_) return;
        const bool was_outside =
            std::exchange(is_outside_, !operational() && context_.now.steady >= membership_.no_ring_at());
        has_joined_ = operational() || (has_joined_ && (!is_outside_ || outage_.excuses_view_change()));
        outage_.input_handled();
        const auto refusal = reason_to_refuse();
        if (!refusal) return clients_.accept_all();
        if (clients_.refusing_with() == refusal->code && is_outside_ == was_outside) return;
        // While we are in a ring, keep accepted requests queued until the ledger recovers.
        if (is_outside_) clients_.refuse_all(refusal->code, refusal->text);
        else clients_.refuse_new(refusal->code, refusal->text);
    }

    [[nodiscard]] std::optional<Refusal> reason_to_refuse() const {
        if (outage_.is_ongoing()) return Refusal{RejectCode::ledger_away, ledger_away_text};
        if (!is_outside_) return std::nullopt;
        if (membership_.disk_full()) return Refusal{RejectCode::disk_full, no_space_text};
        return Refusal{RejectCode::no_ring, no_ring_text};
    }

    void leave_if_done() {
        const bool done = clients_.idle() && token_handler_.may_leave();
        if (!done && context_.now.steady < *leave_until_) return;
        clients_.refuse_all(RejectCode::shutting_down, leaving_text);
        membership_.leave();
        context_.act(Stop{});
    }

    [[nodiscard]] bool awaits_outcome() const {
        return std::any_of(context_.actions.begin(), context_.actions.end(), has_outcome);
    }

    Context context_;
    Clients clients_;
    TokenHandler token_handler_;
    Membership membership_;
    LedgerOutage outage_{context_, clients_};
    /// Set if this step queued a request, in which case more may be waiting on the sockets. To batch them into one
    /// round, the node schedules an immediate tick, and postpones TokenHandler::act_on_work() until no more requests
    /// arrive. For example, if 50 pushes are waiting at the holder, 50 steps queue them and step 51 closes a single
    /// round.
    bool work_waits_ = false;
    std::optional<ReadSegmentState> poll_;  ///< the pending request for the journal segment's state
    Round tip_at_poll_;
    /// We are in a ring, or in a view change that has not timed out. On a slow disk, that can take many seconds.
    bool has_joined_ = false;
    bool is_outside_ = false;  ///< we timed out waiting for a ring, and have rejected all queued requests
    Round written_;            ///< the last round that this node wrote in this epoch
    std::optional<Instant> leave_until_;
    std::optional<Instant> due_;  ///< what next_wakeup() returned after the last step
};

Node::Node(NodeConfig config, Incarnation incarnation, const History& loaded, std::mt19937_64 random, Moment now)
    : body_{std::make_unique<Body>(std::move(config), incarnation, loaded, random, now)} {}
Node::Node(Node&&) noexcept = default;
Node& Node::operator=(Node&&) noexcept = default;
Node::~Node() = default;

Actions Node::step(const Input& input, Moment now) { return body_->step(input, now); }
std::optional<Instant> Node::next_wakeup() const { return body_->next_wakeup(); }
void Node::set_rotation(const OutputRotation& rotation) { body_->set_rotation(rotation); }
void Node::drop_keys() { body_->drop_keys(); }
NodeStatus Node::status() const { return body_->status(); }
NodeWaits Node::waits() const { return body_->waits(); }
std::optional<Round> Node::durable_round() const { return body_->durable_round(); }
std::optional<TokenSeen> Node::held_token() const { return body_->held_token(); }
std::optional<NodeId> Node::holder_hint() const { return body_->holder_hint(); }
bool Node::may_sync_in_loop() const { return body_->may_sync_in_loop(); }
Snapshot Node::snapshot() const { return body_->snapshot(); }
std::vector<Connection> Node::unanswered_texts() const { return body_->unanswered_texts(); }

}  // namespace anel
