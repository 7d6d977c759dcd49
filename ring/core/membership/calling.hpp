// Ring formation. One live node, the candidate, invites the others with a Call message ("calls" them), and then
// requests a new epoch from the ledger.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>

#include "ring/core/context.hpp"
#include "ring/core/membership/exclusions.hpp"
#include "ring/core/messages.hpp"
#include "ring/core/node.hpp"

namespace anel {

/// Looks for a new ring. This class is active from the end of one epoch until the node enters the next view.
///
/// The register lists the live nodes, and a dead node disappears from it immediately, so no fixed quorum is needed. The
/// rules are:
/// 1. Live nodes send a Call in id order, 20 ms apart. Usually the first one calls and all the others answer.
/// 2. Once all live nodes have answered, the candidate requests an epoch from the ledger.
/// 3. Once a majority has answered, the remaining nodes get another 20 ms before they are left out.
/// 4. If no majority answers, the unreachable nodes may have formed their own ring, which would write a heartbeat to
///    the register every 100 ms. The candidate therefore only requests an epoch after 600 ms without a heartbeat.
/// 5. If the ledger is slow to grant the epoch, the candidate keeps resending its Call so that the others wait. The
///    view includes all nodes that are still answering when the grant completes.
///
/// For example, nodes 0, 3 and 4 of a five-node ring are killed. Nodes 1 and 2 see their links drop, and find only
/// themselves in the register. Node 1 calls, node 2 answers, and the new ring is complete. If the three nodes were
/// frozen instead, nodes 1 and 2 would be a minority and would wait 600 ms. In a network partition, the three would
/// form a ring and write heartbeats, and nodes 1 and 2 would tell their clients to fail over.
///
/// All these timeouts increase on a slow machine (timeout_factor.hpp).
///
/// Safety does not depend on these rules: the ledger grants each epoch once, and rejects writes from older epochs.
class Calling {
public:
    Calling(Context& context, Exclusions& excluded) : context_{context}, excluded_{excluded} {}

    /// Starts looking for a ring, at startup or after leaving an epoch.
    void begin();
    /// Schedules another attempt to form a ring. After `wait`, the nodes again take turns in id order.
    void again(Duration wait);
    /// Like begin(), but sends a Call without waiting for this node's turn.
    void begin_first();
    /// Marks a node as alive after receiving a message from it.
    void heard_of(NodeId node) { living_.insert(node); }
    /// Records that another ring is active.
    void ring_lives() { silent_since_ = context_.now.steady; }

    void living_nodes(const LivingNodes& found);
    /// Called after the list of live nodes has been refreshed. Depending on the phase, keeps waiting for this node's
    /// turn, sends a call, or stops collecting answers.
    void advance();
    /// Handles another candidate's call while this node is not in an epoch.
    void call_arrived(NodeId from, const Call& call);
    void answer_arrived(NodeId from, Incarnation incarnation, const Answer& answer);
    void link_bound(LinkId link, const std::string& address);
    void grant_refused(const GrantRefused& refused);
    /// While we wait for the ledger to grant an epoch, tells all live nodes to keep waiting, and checks that they are
    /// still responsive.
    void repeat_call(const Waiting& waiting);
    /// Called when another candidate is still waiting for the ledger to grant its epoch. For one token timeout, this
    /// node does not try to form a ring, and ignores all other candidates.
    void wait_for_grant(NodeId candidate);
    /// Sends Join to the coordinator of a working ring, which will respond with a Call.
    void ask_to_join(NodeId coordinator);
    [[nodiscard]] Instant granting_since() const { return granting_since_; }
    /// Saves a LinkHello from a predecessor that received the next view before this node did.
    void keep_early_hello(LinkId link, const LinkHello& hello);

    /// Records the ledger's response to ask_for_epoch(). Returns false if the response is obsolete, for example because
    /// this node has since entered another candidate's view.
    [[nodiscard]] bool takes_answer() { return --asked_ == 0 && phase_ == Phase::granting; }
    /// Builds the view for a granted epoch from this node and all the nodes that answered.
    [[nodiscard]] View view_of(const Grant& grant);
    /// Returns true if this node has offered the link address to a candidate.
    [[nodiscard]] bool has_offered(const std::string& address) const;
    struct Inbound {
        LinkId link;
        std::optional<LinkHello> early_hello;
    };
    /// Called on entering a view. Returns the link with the given address, and closes all other offered links.
    [[nodiscard]] std::optional<Inbound> end(const std::string& address);

    void ticked();
    [[nodiscard]] Instant next_wakeup() const { return phase_ == Phase::calling ? answers_until_ : poll_at_; }
    /// Returns `seeking`, `calling` or `granting`.
    [[nodiscard]] Phase phase() const { return phase_; }
    /// Returns true if a full disk is preventing a new epoch.
    [[nodiscard]] bool disk_full() const { return disk_full_; }
    [[nodiscard]] const std::set<NodeId>& living() const { return living_; }

private:
    /// A listening socket that this node opened in response to a Call. The candidate passes the socket's address on to
    /// this node's predecessor.
    struct Offer {
        CallId call;
        NodeId candidate;
        LinkId link;
        std::string address;
        std::optional<LinkHello> early_hello;
        Instant until;  ///< until this time, we ignore candidates with a higher id than this one
    };
    void read_register();
    void call();
    void answer(const Offer& offer);
    void offer_link(NodeId candidate, CallId call);
    void ask_for_epoch();
    [[nodiscard]] Duration late_answer_timeout() const;
    void answer_came_late(NodeId from);
    void answers_are_over();
    [[nodiscard]] Instant calls_at() const;
    [[nodiscard]] std::set<NodeId> expected() const;
    [[nodiscard]] bool all_answered() const;
    [[nodiscard]] bool most_answered() const;
    [[nodiscard]] bool trusts_another(NodeId candidate) const;
    [[nodiscard]] Offer* offer_by_call(CallId call);

    Context& context_;
    Exclusions& excluded_;
    Phase phase_ = Phase::seeking;
    /// The registered nodes, plus any that have contacted us since we last read the register.
    std::set<NodeId> living_;
    std::uint64_t beats_ = 0;      ///< the last heartbeat count read; it changes while a ring is active
    Instant silent_since_;         ///< when another ring was last seen to be active
    Instant not_before_;           ///< when the first candidate's turn starts
    Instant poll_at_;              ///< when to read the register next while seeking
    bool reads_register_ = false;  ///< a ReadRegister action is outstanding
    bool first_ = false;           ///< this node need not wait for its turn
    bool disk_full_ = false;       ///< the last attempt by any node to start an epoch failed because the disk was full
    /// If our disk was too full to start an epoch, we let other nodes try first until this time.
    Instant others_first_until_;
    int asked_ = 0;  ///< the number of outstanding AskGrant actions
    CallId call_;
    Instant called_at_;  ///< when `call_` was last sent
    struct Answered {
        Member member;
        Instant at;
        Mode mode = Mode::strict;
    };
    std::map<NodeId, Answered> answers_;
    Instant granting_since_;
    /// The highest epoch that we knew of when we requested a new one. Resent Calls keep this value, because a Call that
    /// contained a newer epoch would make that epoch's members leave their ring.
    Epoch granting_after_;
    std::optional<NodeId> asked_to_admit_;  ///< the coordinator that we last sent Join to
    NodeId awaited_;                        ///< another candidate that is waiting for the ledger to grant it an epoch
    Instant awaited_until_;
    std::set<NodeId> late_;  ///< nodes that answered late; reset when a majority answers in time
    Instant answers_until_;
    std::deque<Offer> offers_;  ///< oldest first; older offers are kept because their candidates may still win
};

}  // namespace anel
