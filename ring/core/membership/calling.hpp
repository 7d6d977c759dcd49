// Ring formation: finds the live nodes, picks a candidate to call the others, and requests an epoch from the ledger.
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

/// Runs from the end of one epoch until the node enters the next view.
///
/// The register lists the live nodes, and a dead node disappears from it immediately, so no fixed quorum is needed. The
/// rules are:
/// 1. Live nodes send a Call in id order, 20 ms apart. Usually the first one calls and all the others answer.
/// 2. Once all live nodes have answered, the candidate requests an epoch from the ledger.
/// 3. Once a majority has answered, the remaining nodes get another 20 ms before they are left out.
/// 4. Without a majority, the other nodes may have their own ring, which would write a heartbeat to the register every
///    100 ms. The candidate therefore only requests an epoch after 600 ms without a heartbeat.
/// 5. During a slow grant, the candidate repeats its call, and no other node calls. The view includes all nodes that
///    are still answering when the grant completes.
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
    /// Retries after `wait`, once it is this node's turn.
    void again(Duration wait);
    /// Like begin(), but calls without waiting for this node's turn.
    void begin_first();
    /// Marks a node as alive after receiving a message from it.
    void heard_of(NodeId node) { living_.insert(node); }
    /// Records that another ring is active.
    void ring_lives() { silent_since_ = context_.now.steady; }

    void living_nodes(const LivingNodes& found);
    /// Continues after the register has been read: keeps waiting for this node's turn, sends a call, or stops
    /// collecting answers.
    void go_on();
    /// Handles another candidate's call while this node is not in an epoch.
    void call_arrived(NodeId from, const Call& call);
    void answer_arrived(NodeId from, Incarnation incarnation, const Answer& answer);
    void link_bound(LinkId link, const std::string& address);
    void grant_refused(const GrantRefused& refused);
    /// During a slow grant, tells all live nodes to keep waiting, and checks that they are still responsive.
    void repeat_call(const Waiting& waiting);
    /// Waits for another candidate's slow grant. For one token timeout, this node sends no calls and answers only that
    /// candidate.
    void wait_for_grant(NodeId candidate);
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
    /// A link bound in response to one call. The candidate passes its address on to this node's predecessor.
    struct Offer {
        CallId call;
        NodeId candidate;
        LinkId link;
        std::string address;
        std::optional<LinkHello> early_hello;
        Instant until;  ///< this node defers to the candidate until then
    };
    void read_register();
    void call();
    void answer(const Offer& offer);
    void offer_link(NodeId candidate, CallId call);
    void ask_for_epoch();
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
    std::set<NodeId> living_;      ///< as last read from the register, plus the nodes heard from since
    std::uint64_t beats_ = 0;      ///< the last heartbeat count read; it changes while a ring is active
    Instant silent_since_;         ///< when another ring was last seen to be active
    Instant not_before_;           ///< when the first candidate's turn starts
    Instant poll_at_;              ///< when to read the register next while seeking
    bool reads_register_ = false;  ///< a ReadRegister action is outstanding
    bool first_ = false;           ///< this node need not wait for its turn
    bool disk_full_ = false;       ///< the last grant, ours or another candidate's, failed on a full disk
    Instant others_first_until_;   ///< after our grant fails on a full disk, other nodes call first until this time
    int asked_ = 0;                ///< the number of outstanding AskGrant actions
    CallId call_;
    Instant called_at_;  ///< when `call_` was last sent
    struct Answered {
        Member member;
        Instant at;
    };
    std::map<NodeId, Answered> answers_;
    Instant granting_since_;
    /// The highest known epoch when the grant was requested. Repeated calls use this value, because a call that
    /// mentions a newer epoch would make the members of that epoch leave it.
    Epoch granting_after_;
    NodeId awaited_;  ///< another candidate, whose grant is in progress
    Instant awaited_until_;
    std::set<NodeId> late_;  ///< nodes that answered late; reset when a majority answers in time
    Instant answers_until_;
    std::deque<Offer> offers_;  ///< oldest first; older offers are kept because their candidates may still win
};

}  // namespace anel
