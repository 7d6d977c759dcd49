// How a node that is in no ring finds the next one: which nodes are alive, which of them calls the others, and when the
// candidate asks the ledger for an epoch.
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

/// The search for the next epoch, from the end of one until a view is entered.
///
/// The ledger's register lists the living nodes, and a node that died is gone from it at once. So there is no fixed
/// number of nodes that a ring needs. The rules:
/// 1. The living nodes call in the order of their ids, 20 ms apart, so that as a rule one calls and the others answer.
/// 2. When all living nodes have answered, the candidate asks the ledger for an epoch.
/// 3. When more than half have answered, the others get 20 ms more. Nodes that are still silent then are left out.
/// 4. With half or fewer, the silent ones may have a ring themselves. Such a ring writes a beat to the register every
///    100 ms. The candidate asks for an epoch only after 600 ms without a beat.
/// 5. While a grant takes long, the candidate repeats its call. Nobody else calls meanwhile, and the view gets all nodes
///    that still answer at the end.
///
/// For example, nodes 0 to 4 have a ring, and 0, 3 and 4 are killed at once. Nodes 1 and 2 see links drop, and find
/// only themselves in the register. Node 1 calls, node 2 answers, and that is everyone. Had the same three nodes been
/// frozen, nodes 1 and 2 would be two of five, and would continue after 600 ms. Had a network cut them off, the three
/// would have a ring at once and write beats, and nodes 1 and 2 would send their clients there.
///
/// On a slow machine all these times grow (timeout_factor.hpp).
///
/// None of this is needed for safety: the ledger grants each epoch once, and nobody can write under an older one.
class Calling {
public:
    Calling(Context& context, Exclusions& excluded) : context_{context}, excluded_{excluded} {}

    /// The node has just left an epoch, or started.
    void begin();
    /// Looks for a ring again after `wait`, when it is this node's turn.
    void again(Duration wait);
    /// As begin(), but this node calls before all others.
    void begin_first();
    /// A message came from this node, so it is alive.
    void heard_of(NodeId node) { living_.insert(node); }
    /// Another ring has given a sign of life.
    void ring_lives() { silent_since_ = context_.now.steady; }

    void living_nodes(const LivingNodes& found);
    /// Takes the next step now that this node has read the register: waits for its turn, calls, or ends the wait for
    /// answers.
    void go_on();
    /// Another candidate calls, and this node is in no epoch.
    void call_arrived(NodeId from, const Call& call);
    void answer_arrived(NodeId from, Incarnation incarnation, const Answer& answer);
    void link_bound(LinkId link, const std::string& address);
    void grant_refused(const GrantRefused& refused);
    /// This node's grant takes long. Tells all living nodes, and asks them whether they are still there.
    void repeat_call(const Waiting& waiting);
    /// Another candidate's grant takes long. For one token timeout this node answers only that candidate, and does not call.
    void wait_for_grant(NodeId candidate);
    [[nodiscard]] Instant granting_since() const { return granting_since_; }
    /// The predecessor of the next view learned of that view before this node, and has sent its link hello.
    void keep_early_hello(LinkId link, const LinkHello& hello);

    /// The ledger has answered ask_for_epoch(). @return whether this node still waits for that answer: meanwhile it may
    /// have entered the view of another candidate.
    [[nodiscard]] bool takes_answer() { return --asked_ == 0 && phase_ == Phase::granting; }
    /// The members of an epoch that was granted to this node: itself, and all that have answered.
    [[nodiscard]] View view_of(const Grant& grant);
    /// Whether this node has told a candidate this link address.
    [[nodiscard]] bool has_offered(const std::string& address) const;
    struct Inbound {
        LinkId link;
        std::optional<LinkHello> early_hello;
    };
    /// A view was entered: hands over the link that it names, and closes all others.
    [[nodiscard]] std::optional<Inbound> end(const std::string& address);

    void ticked();
    [[nodiscard]] Instant next_wakeup() const { return phase_ == Phase::calling ? answers_until_ : poll_at_; }
    /// Seeking, calling or granting.
    [[nodiscard]] Phase phase() const { return phase_; }
    /// The nodes are in no epoch because the ledger has no space for one.
    [[nodiscard]] bool disk_full() const { return disk_full_; }
    [[nodiscard]] const std::set<NodeId>& living() const { return living_; }

private:
    /// A link that this node has bound for one call. Its address is told to the candidate, for this node's predecessor.
    struct Offer {
        CallId call;
        NodeId candidate;
        LinkId link;
        std::string address;
        std::optional<LinkHello> early_hello;
        Instant until;  ///< the candidate gets this time before this node calls itself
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
    std::uint64_t beats_ = 0;      ///< LivingNodes::beats at that read; a change means that some ring works
    Instant silent_since_;         ///< no other ring has given a sign of life since then
    Instant not_before_;           ///< when the turns begin
    Instant poll_at_;              ///< seeking: when to read the register next
    bool reads_register_ = false;  ///< it has asked for the living nodes, and waits for the answer
    bool first_ = false;           ///< this node need not wait for its turn
    bool disk_full_ = false;       ///< the last grant found no space: seen here, or told by a candidate
    Instant others_first_until_;   ///< this node found no space for an epoch, so until then all others may call first
    int asked_ = 0;                ///< epochs that the ledger was asked for, and has not answered
    CallId call_;
    Instant called_at_;  ///< when `call_` was last sent
    struct Answered {
        Member member;
        Instant at;
    };
    std::map<NodeId, Answered> answers_;
    Instant granting_since_;
    /// The highest epoch when the ledger was asked. A call with a newer one would end that epoch.
    Epoch granting_after_;
    NodeId awaited_;  ///< another candidate, whose grant is in progress
    Instant awaited_until_;
    std::set<NodeId> late_;  ///< they have answered a call that was over, since most answered one in time
    Instant answers_until_;
    std::deque<Offer> offers_;  ///< the newest is last. Older ones are kept: their candidates may have got the grant
};

}  // namespace anel
