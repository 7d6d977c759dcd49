// Token handling: receiving, voting, closing rounds, forwarding, retransmitting and parking.
#pragma once

#include <deque>
#include <map>
#include <optional>

#include "ring/core/checkpoint_backlog.hpp"
#include "ring/core/clients/clients.hpp"
#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"
#include "ring/core/token/gathering.hpp"
#include "ring/core/token/holder_hint.hpp"
#include "ring/core/token/waking.hpp"

namespace anel {

/// A reason for this node to end the epoch.
struct Suspicion {
    SuspectReason reason = SuspectReason::token_overdue;
    NodeId about;
};

/// Handles the current epoch's token on one member.
///
/// Three rules guarantee that an epoch has only one token, and safety depends on all of them (docs/DESIGN.md, section
/// 3). First, the coordinator creates the token only once. Second, a member accepts a token only from its predecessor
/// in the current view. Third, a member ignores a token unless its hop number is higher than any seen before.
///
/// For example, node 0 sends hop 7 to node 1, which forwards the token as hop 8. Node 1 does not ack, because the
/// token's return to node 0 proves that it arrived. If it does not return within 50 ms (a sixth of the timeout), node 0
/// resends hop 7. Node 1 then acks the duplicate and drops it.
///
/// A round with nodes 0, 1 and 2, and a push at node 1, works as follows:
/// 1. Node 0 holds the token and opens a round (open_round, forward).
/// 2. Nodes 1 and 2 vote, and node 1 adds a bid (token_arrived, serve, vote, forward).
/// 3. The token returns to node 0 with all votes. close_round() sorts the messages, and decide() asks the ledger to
///    commit them. The outcome arrives through round_written() or round_refused().
/// 4. finish_round() puts the result on the token and forwards it. If node 1 has more work, it opens the next round, so
///    a single lap both delivers the result and collects new bids.
/// 5. If no other member had a bid, node 0 keeps the token (hold_here), and decides further rounds without collecting
///    new votes. A member that receives a push sends a copy to node 0 and gets the result back directly (wake_arrived,
///    became_durable, results_arrived).
///
/// If `linger` is set, an idle holder waits that long after the first request arrives, and then sends the token around
/// to collect all pending requests.
///
/// This class does not end the epoch itself. It records failures, such as an overdue token or a write that the ledger
/// rejected, and the caller passes them to Membership (see take_suspicion).
class TokenHandler {
public:
    TokenHandler(Context& context, Clients& clients)
        : context_{context}, clients_{clients}, wait_{context, clients, view_} {}

    /// Called when the node enters a view.
    /// @param outbound  the link to the successor, or nullopt if this node is the only member
    void begin(const View& view, std::optional<LinkId> outbound);
    /// Called when the epoch ends. Discards the token if this node holds it.
    void end();
    /// Creates the epoch's token. Only the coordinator calls this, and only once.
    void start();

    void token_arrived(Token token);
    void hop_acked(const HopAck& ack);
    void wake_arrived(NodeId from, const Wake& wake);
    void wake_acked() { wait_.wake_acked(); }
    void request_arrived() { gathering_.request_came(context_.now.steady); }
    /// Called after a sync, once the acks for the synced rounds have been added to the pending actions.
    void acks_sent() { gathering_.acks_sent(context_.actions, context_.now.steady); }
    /// Processes queued work. The holder closes or opens a round, and any other member wakes the holder. The node
    /// defers this call while requests are still arriving, so that they share one round (see `work_waits_` in
    /// node.cpp).
    void act_on_work();
    void ticked();
    /// Checks that the holder is still responsive.
    void probe();
    /// Called when the current journal segment turns out to be sealed. Either the holder has started a new segment, or
    /// the epoch has ended.
    void found_sealed();

    // The following methods handle the outcomes of ledger calls. An outcome that arrives after its epoch has ended is
    // ignored, because the node rereads the ledger in the next epoch.
    void round_written(std::uint64_t hash = 0);
    void round_refused(DecideRefusal why);
    /// Rotates the output file, and then retries the round.
    void output_full(RoundRecord record);
    void rotated(SegmentNumber segment);
    /// Called when this node has synced up to `round`. Notifies the members that had bids in the synced rounds.
    void became_durable(Round round);
    /// Applies results that the holder sent directly, without forwarding the token.
    void results_arrived(NodeId holder, std::vector<RoundResult> results);

    /// Returns and clears the pending reason to end the epoch, if any.
    [[nodiscard]] std::optional<Suspicion> take_suspicion() { return std::exchange(suspicion_, std::nullopt); }
    /// Returns true if we hold the token, or have seen it or heard from its holder within the last token timeout.
    [[nodiscard]] bool token_is_alive() const { return held_ || wait_.token_is_alive(); }
    [[nodiscard]] const std::optional<Token>& held() const { return held_; }
    [[nodiscard]] bool holds() const { return held_.has_value(); }
    /// Returns true if the token is idle or elsewhere, and all rounds that this node wrote are durable. It is safe to
    /// leave with undelivered results, because the other nodes read them from the ledger in the next epoch.
    [[nodiscard]] bool may_leave() const {
        return (!held_ || hold_ == Hold::parked || hold_ == Hold::held) && undurable_.empty();
    }
    [[nodiscard]] bool has_seen(Hop hop) const { return hop <= last_hop_; }
    /// Returns true if the token will stay here until there is work to do, or until a remote ledger responds.
    [[nodiscard]] bool stays_here() const {
        if (context_.config.remote_ledger) return holds();
        return hold_ == Hold::parked || hold_ == Hold::held;
    }
    /// Returns true if the token is parked here and no member is known to have work.
    [[nodiscard]] bool parked() const { return hold_ == Hold::parked && !linger_until_; }
    /// See Node::holder_hint().
    [[nodiscard]] std::optional<NodeId> holder_hint() const;
    [[nodiscard]] SegmentNumber segment() const { return segment_; }
    /// Restarts the timeouts after this process was paused, so that it does not wrongly suspect other nodes.
    void forgive() {
        wait_.forgive();
        sent_at_ = context_.now.steady;
    }
    [[nodiscard]] std::optional<Instant> next_wakeup() const;
    void check_invariants() const;

private:
    enum class Hold {
        none,      ///< the token is elsewhere
        rotating,  ///< waiting for the ledger to create a new segment
        deciding,  ///< waiting for the ledger to commit a round
        held,      ///< like `parked`, but the token carries results that must be delivered soon
        parked,    ///< the ring is idle; if a round is open, all other members have voted without adding requests
    };

    /// Takes the next step with the token: closes this node's round, votes, opens a round, parks the token, or forwards
    /// it.
    /// @param handed_over  true if this node requested the token but no longer has anything to write. The node still
    /// opens a round, so that the token is parked here for its next request.
    void serve(bool handed_over);
    void serve_own_round();
    void park();
    void apply_closed_rounds();
    /// @param capacity  bytes that are left for bids on the token
    void vote(std::size_t capacity, bool token_is_empty);
    [[nodiscard]] std::size_t bid_bytes() const;
    void open_round();
    void close_round();
    void decide(RoundRecord record);
    void rotate(RoundRecord record, std::optional<WallTime> new_output);
    void add_to_token(ClosedRound closed);
    void finish_round(ClosedRound closed);
    [[nodiscard]] bool may_hold(const OpenRound& open) const;
    [[nodiscard]] std::vector<RoundResult> results_for(NodeId member);
    void hold_here(OpenRound open);
    [[nodiscard]] ClosedRound closed_round() const;
    void forward();
    void go_solo();
    void send();
    /// Returns true if this node should pass its bid through a shared file instead of on the token (spilled_bids.hpp).
    [[nodiscard]] bool spills_bid() const;
    void enter(SegmentNumber segment);
    void apply_round(RoundResult& result, NodeId writer);
    void watch_holder();
    /// Returns true if a checkpoint was started.
    [[nodiscard]] bool checkpoint_if_due();
    void checkpoint_began();
    [[nodiscard]] bool solo() const { return view_.members.size() == 1; }
    [[nodiscard]] std::uint64_t all_votes() const;
    [[nodiscard]] bool elected() const;
    /// Records a response from the ledger. Returns false if the response belongs to an earlier epoch.
    [[nodiscard]] bool takes_answer() { return --asked_ == 0 && (hold_ == Hold::deciding || hold_ == Hold::rotating); }
    /// Returns true if this node has a reason to write a round: its own queued requests, pushes forwarded by other
    /// members, or a rotation or checkpoint that is due.
    [[nodiscard]] bool has_bids_here() const {
        return clients_.has_work() || reported_.has_copies() || context_.round_is_due();
    }
    /// Returns true if this node or another member is known to have work.
    [[nodiscard]] bool has_work() const { return has_bids_here() || reported_.wants_token(); }
    void count_lone_bidder(const OpenRound& open);

    Context& context_;
    Clients& clients_;
    View view_;
    std::optional<LinkId> outbound_;
    SegmentNumber segment_;
    Hop last_hop_;
    Hold hold_ = Hold::none;
    std::optional<Token> held_;
    std::optional<Token> sent_;  ///< the forwarded token, kept for resending until it is acked or returns
    Instant sent_at_;
    Instant resend_at_;
    std::optional<Instant> linger_until_;  ///< when the `linger` delay ends and a round is opened
    Instant hold_until_;                   ///< the deadline for forwarding a token with undelivered results
    int asked_ = 0;                        ///< outstanding commits and rotations, including those of earlier epochs
    std::optional<RoundRecord> record_;    ///< a record that is waiting for a new segment
    std::optional<RoundResult> result_;    ///< the result of the round that is being decided
    std::uint64_t bidders_ = 0;            ///< members with a bid in the round that is being decided
    bool others_bid_ = false;              ///< other members added bids to the round that is being decided
    std::optional<Hop> bid_in_;            ///< the open round that contains this node's bid

    TokenWait wait_;
    ReportedWork reported_;
    Gathering gathering_;
    Instant deciding_since_;
    HolderHint hint_;
    std::optional<NodeId> lone_bidder_;  ///< set if all messages in our recent rounds came from one other member
    unsigned lone_rounds_ = 0;           ///< the number of consecutive rounds supplied by `lone_bidder_`

    /// The rounds that this node has written but not yet synced, each with a bit mask of the members that bid in it.
    std::deque<std::pair<Round, std::uint64_t>> undurable_;
    std::uint64_t segment_bytes_ = 0;
    CheckpointBacklog backlog_;
    bool file_rotated_ = false;           ///< this node rotated output.txt, and no checkpoint covers the old file yet
    std::map<NodeId, Tip> results_sent_;  ///< the last result sent to each member in a DurableNotice
    std::optional<Suspicion> suspicion_;
};

}  // namespace anel
