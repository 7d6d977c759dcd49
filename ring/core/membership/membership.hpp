// The members of the ring: how the members of a view enter it until the token can start, and how an epoch ends.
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

/// The view change (docs/DESIGN.md, section 5). Safety needs two things of it: the coordinator starts one token in an
/// epoch, and a view names incarnations and link addresses. All the rest decides only how soon there is a ring again.
///
/// For example, nodes 0, 1 and 2 are in epoch 4, and node 0 is killed while it holds the token:
/// 1. The links of nodes 1 and 2 to node 0 drop: link_dropped(). Each tells the other with `suspect`, leaves the epoch
///    and seeks the next one (Calling).
/// 2. Node 1 has the lowest id of the living nodes, so it calls. Node 2 answers, and the ledger grants epoch 5 to node
///    1 alone: granted(). The grant also syncs and writes what node 0 had decided (ring/ledger/grant.cpp).
/// 3. Nodes 1 and 2 enter the view {1, 2}, read what was decided since, and say hello over the new links: enter(),
///    caught_up().
/// 4. Node 2 says that it is ready. Node 1 coordinates, and starts the token: start_if_all_ready().
///
/// Clients of nodes 1 and 2 lose nothing: their messages stay in the queue, and those that node 0 had not decided are
/// bid again (Clients::bid_again()). Clients of node 0 send theirs again, to another node.
class Membership {
public:
    Membership(Context& context, Clients& clients, TokenHandler& token_handler);

    /// The node has read the ledger and begins to look for a ring.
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
    /// This node has read the ledger. If it did so in order to join a working ring, it now asks that ring's
    /// coordinator.
    void ask_to_join();
    /// This node has read the ledger. If it is entering a view, it is now ready as soon as both its links work.
    void caught_up();

    /// The epoch cannot continue: tells all members, leaves it and seeks the next one.
    void suspect(const Suspicion& suspicion);
    /// The token is here. The first time in an epoch, this makes the node operational.
    void token_came();
    /// The token is known to be alive. Nodes that called while that was not clear are told that this ring works.
    void answer_callers();
    /// True once after each SendHeartbeat: nodes outside this ring may have a newer epoch, so see whether the segment is sealed.
    [[nodiscard]] bool take_seal_check() { return std::exchange(may_be_over_, false); }
    /// This process did not run for a while.
    void was_asleep();
    /// Tells the members that this node leaves the ring.
    void leave();
    void ticked();

    [[nodiscard]] Phase phase() const;
    [[nodiscard]] const std::optional<View>& view() const { return view_; }
    [[nodiscard]] bool is_member(NodeId node, Incarnation incarnation) const {
        return in_epoch() && view_->has(node, incarnation);
    }
    [[nodiscard]] bool in_epoch() const { return stage_ == Stage::entering || stage_ == Stage::operational; }
    /// This node has applied everything that was decided before the epoch.
    [[nodiscard]] bool may_take_token() const { return in_epoch() && caught_up_; }
    [[nodiscard]] bool is_inbound(LinkId link) const { return in_epoch() && inbound_ == link; }
    [[nodiscard]] bool is_outbound(LinkId link) const { return in_epoch() && outbound_ == link; }
    /// When this node begins to refuse its clients, unless it is in a working ring by then.
    [[nodiscard]] Instant no_ring_at() const { return no_ring_at_; }
    /// The nodes are in no epoch because the ledger has no space for one.
    [[nodiscard]] bool disk_full() const { return calling_.disk_full(); }
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

private:
    enum class Stage {
        searching,    ///< in no view; `calling_` looks for the next one
        entering,     ///< in a view whose token has not come yet
        operational,  ///< in a view whose token has come
        stopped,      ///< has left the ring
    };
    void go(Stage stage);
    void leave_epoch();
    void seek();
    void enter(const View& view);
    [[nodiscard]] static bool nobody_is_gone(const View& before, const View& now);
    void learn_from_ending(const View& next);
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
    std::optional<NodeId> coordinator_to_join_;  ///< to be asked for admission, once this node has read the ledger

    std::optional<View> view_;  ///< the present one, or the last one
    Instant entered_at_;
    /// How the last epoch ended.
    struct Ending {
        bool was_silent = false;  ///< a member was silent for too long
        bool link_failed = false;
        bool had_token = false;
        bool was_brief = false;  ///< it lasted for a few timeouts at most
    } ending_;
    int brief_epochs_ = 0;  ///< that ended for a silence, since the last one that worked
    std::optional<LinkId> inbound_;
    std::optional<LinkId> outbound_;
    bool inbound_works_ = false;
    bool outbound_works_ = false;
    bool outbound_failed_ = false;  ///< its connection went away before the successor had said welcome
    struct LateLink {
        LinkId link;
        NodeId successor;
    };
    std::optional<LateLink> late_link_;  ///< it did not work in time, and this node has accused its successor
    bool caught_up_ = false;
    std::set<NodeId> ready_;
    Instant repeat_at_;                ///< when to send link hello, ready and view again
    std::optional<Instant> admit_at_;  ///< when this coordinator ends the epoch to let `joiner_` in
    NodeId joiner_;                    ///< the first that asked. Others may have done so since
    Instant notify_missing_at_;        ///< when to send RingWorks again to living nodes outside this ring
    bool may_be_over_ = false;
    std::optional<Instant> beat_at_;  ///< some living nodes are not in this ring: when to write the next beat
    std::set<NodeId> callers_;        ///< nodes that called while it was not clear whether the token is alive
};

}  // namespace anel
