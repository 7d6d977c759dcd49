// Ring membership: entering a view, starting its token, and ending an epoch.
#pragma once

#include <optional>
#include <set>

#include "ring/core/clients/clients.hpp"
#include "ring/core/context.hpp"
#include "ring/core/membership/calling.hpp"
#include "ring/core/membership/exclusions.hpp"
#include "ring/core/messages.hpp"
#include "ring/core/node.hpp"
#include "ring/core/token/token_handler.hpp"

namespace anel {

/// Implements view changes (docs/internals/design.md, section 5). Safety requires only two things: the coordinator creates one
/// token per epoch, and a view specifies each member's incarnation and link address. Everything else only affects
/// recovery time.
///
/// For example, nodes 0, 1 and 2 are in epoch 4, and node 0 is killed while it holds the token:
/// 1. Nodes 1 and 2 lose their links to node 0 (link_dropped). Each sends the other a Suspect message, leaves the
///    epoch, and starts looking for a new ring (Calling).
/// 2. Node 1 has the lowest live id, so it invites the others to a new ring. Node 2 answers, and the ledger grants
///    epoch 5 to node 1 (granted). The grant also syncs and writes out any rounds that node 0 had decided
///    (ring/ledger/grant.cpp).
/// 3. Both nodes enter the view {1, 2}, catch up with the ledger, and connect their new links (enter, caught_up).
/// 4. Node 2 reports that it is ready, and node 1, the coordinator, creates the token (start_if_all_ready).
///
/// No messages are lost. Nodes 1 and 2 resubmit the undecided requests in their queues (Clients::bid_again), and node
/// 0's clients resend theirs to another node.
class Membership {
public:
    Membership(Context& context, Clients& clients, TokenHandler& token_handler);

    /// Starts looking for a ring. The ledger must already be loaded.
    void start();

    void living_nodes(const LivingNodes& found);
    void call_arrived(NodeId from, Incarnation incarnation, const Call& call);
    void answer_arrived(NodeId from, Incarnation incarnation, const Answer& answer);
    void ring_works_arrived(NodeId from, Incarnation incarnation, const RingWorks& works);
    void join_arrived(NodeId from, Incarnation incarnation);
    void view_arrived(NodeId from, const View& view);
    void ready_arrived(NodeId from, const Ready& ready);
    void suspect_arrived(NodeId from, Incarnation incarnation, const Suspect& suspect);
    /// @return whether this node has to wait for the sender
    bool waiting_arrived(NodeId from, Incarnation incarnation, const Waiting& waiting);

    void link_bound(LinkId link, const std::string& address) { calling_.link_bound(link, address); }
    void link_hello_arrived(LinkId link, const LinkHello& hello);
    void link_welcome_arrived(LinkId link, const LinkWelcome& welcome);
    void link_dropped(LinkId link);

    /// @param newest  the newest epoch of the ledger, after the grant
    void granted(const Grant& grant, Epoch newest);
    void grant_refused(const GrantRefused& refused) {
        if (calling_.takes_answer()) calling_.grant_refused(refused);
    }
    /// Called after reading the ledger. If this node was catching up to join a working ring, sends Join to its
    /// coordinator.
    void ask_to_join();
    /// Called after reading the ledger. If this node is entering a view, it becomes ready as soon as both of its links
    /// are up.
    void caught_up();

    /// Ends the epoch, notifies all members, and starts looking for a new ring.
    void suspect(const Suspicion& suspicion);
    /// Called when the token arrives. The first arrival in an epoch makes the node operational.
    void token_came();
    /// Replies with RingWorks to each Call that we deferred while checking that the token holder is alive.
    void answer_callers();
    /// Returns true if a heartbeat was sent since the last call. The caller should then check whether the journal
    /// segment is sealed, because nodes outside this ring may have started a newer epoch.
    [[nodiscard]] bool take_seal_check() { return std::exchange(may_be_over_, false); }
    /// Called when this process resumes after a pause.
    void was_asleep();
    /// Tells the members that this node is leaving the ring.
    void leave();
    void ticked();

    [[nodiscard]] Phase phase() const;
    [[nodiscard]] const std::optional<View>& view() const { return view_; }
    [[nodiscard]] bool is_member(NodeId node, Incarnation incarnation) const {
        return in_epoch() && view_->has(node, incarnation);
    }
    [[nodiscard]] bool in_epoch() const { return stage_ == Stage::entering || stage_ == Stage::operational; }
    /// Returns true once this node has applied all rounds from earlier epochs.
    [[nodiscard]] bool may_take_token() const { return in_epoch() && caught_up_; }
    [[nodiscard]] bool is_inbound(LinkId link) const { return in_epoch() && inbound_ == link; }
    [[nodiscard]] bool is_outbound(LinkId link) const { return in_epoch() && outbound_ == link; }
    /// Returns when this node will start rejecting clients if it still has no working ring.
    [[nodiscard]] Instant no_ring_at() const { return no_ring_at_; }
    /// Returns true if a full disk is preventing a new epoch.
    [[nodiscard]] bool disk_full() const { return calling_.disk_full(); }
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

private:
    enum class Stage {
        searching,    ///< not in a view; `calling_` is looking for one
        entering,     ///< in a view, waiting for the first token
        operational,  ///< in a view, and has received the token
        stopped,      ///< has left the ring
    };
    void go(Stage stage);
    void leave_epoch();
    void seek();
    void enter(const View& view);
    [[nodiscard]] static bool nobody_is_gone(const View& before, const View& now);
    void learn_from_ending(const View& next);
    void learn_from_returns(const View& before, const View& next);
    [[nodiscard]] Duration brief_time() const { return 3 * context_.overdue_after(); }
    void ready_if_linked();
    void start_if_all_ready();
    void admit(NodeId joiner);
    void check_missing();
    void record(const Suspect& suspect);
    [[nodiscard]] bool accuse_successor();
    void leave_out(NodeId node);
    void start_overdue();
    [[nodiscard]] std::optional<Instant> waiting_due_at() const;
    void send_waiting();
    void extend_view_change(const Waiting& waiting);
    void send_to_members(const Control& message);
    void send_ring_works(NodeId node) { context_.send(node, RingWorks{view_->epoch, view_->coordinator}); }
    void send_link_hello();
    void send_views();
    [[nodiscard]] bool excluded(NodeId node) const { return excluded_.has(node, context_.now.steady); }
    [[nodiscard]] Duration start_timeout() const;
    [[nodiscard]] const Member& successor() const { return view_->successor(context_.config.self); }
    [[nodiscard]] const Member& predecessor() const { return view_->predecessor(context_.config.self); }
    [[nodiscard]] bool coordinates() const { return view_ && view_->coordinator == context_.config.self; }

    Context& context_;
    Clients& clients_;
    TokenHandler& token_handler_;
    Exclusions excluded_;
    Calling calling_;
    Stage stage_ = Stage::searching;
    Instant since_;  ///< when this stage began
    Instant no_ring_at_;
    Instant waiting_sent_at_;
    std::optional<NodeId> coordinator_to_join_;  ///< the node to send Join to after catching up with the ledger

    std::optional<View> view_;  ///< the current or most recent view
    Instant entered_at_;
    /// How the last epoch ended.
    struct Ending {
        bool was_silent = false;  ///< a member was silent for too long
        bool link_failed = false;
        bool had_token = false;
        bool was_brief = false;  ///< the epoch lasted no longer than a few timeouts
    } ending_;
    int brief_epochs_ = 0;  ///< the number of epochs that timed out quickly since the ring was last healthy
    /// A member that a recent view has lost.
    struct LeftOut {
        NodeId id;
        Incarnation incarnation;
        Instant until;  ///< if it is back before this time, it was alive all along
    };
    std::vector<LeftOut> left_out_;
    std::optional<LinkId> inbound_;
    std::optional<LinkId> outbound_;
    bool inbound_works_ = false;
    bool outbound_works_ = false;
    bool outbound_failed_ = false;  ///< the outbound link dropped before LinkWelcome arrived
    struct LateLink {
        LinkId link;
        NodeId successor;
    };
    std::optional<LateLink> late_link_;  ///< a timed-out link, kept open to detect whether it was merely slow
    bool caught_up_ = false;
    std::set<NodeId> ready_;
    Instant repeat_at_;                ///< when to resend LinkHello, Ready and NewView
    std::optional<Instant> admit_at_;  ///< when this coordinator ends the epoch to let `joiner_` in
    NodeId joiner_;                    ///< the first node that asked to join
    Instant notify_missing_at_;        ///< when to resend RingWorks to live nodes outside this ring
    bool may_be_over_ = false;
    std::optional<Instant> beat_at_;  ///< the next heartbeat; set while live nodes are outside this ring
    std::set<NodeId> callers_;        ///< nodes whose Call we will answer once the token holder responds
};

}  // namespace anel
