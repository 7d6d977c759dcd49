// The token's way through this node: take or drop it, vote, close rounds, forward it, send a hop again, let it rest.
#pragma once

#include <deque>
#include <map>
#include <optional>

#include "ring/core/clients/clients.hpp"
#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"
#include "ring/core/token/gathering.hpp"
#include "ring/core/token/holder_hint.hpp"
#include "ring/core/token/waking.hpp"

namespace anel {

/// Why an epoch has to end, as this node found it.
struct Suspicion {
    SuspectReason reason = SuspectReason::token_overdue;
    NodeId about;
};

/// One epoch's token as one member sees it.
///
/// An epoch has one token. Its coordinator starts it once; a member takes it only from the link of the present view,
/// and only at a hop above every hop that it has seen. Safety depends on all three (docs/DESIGN.md, section 3).
///
/// For example, node 0 sends the token to node 1 at hop 7, and node 1 sends it on at hop 8. Node 1 does not ack hop 7,
/// because the token comes round soon, which proves the same and more. If it does not come round within 50 ms (a sixth
/// of the timeout), node 0 sends hop 7 again. Node 1 has seen hop 7: it acks it and drops it.
///
/// How a round passes through the functions below, with nodes 0, 1 and 2, and a push at node 1:
/// 1. Node 0 holds the token and opens a round: open_round(), forward().
/// 2. Nodes 1 and 2 each vote, node 1 with a bid: token_arrived(), serve(), vote(), forward().
/// 3. The token is back at node 0 with all votes: close_round() puts the messages in order and decide() asks the ledger
///    for the next slot (build_round(), FileLedger::commit()). The answer is round_written(), or round_refused().
/// 4. finish_round() puts the round's result on the token and forwards it. Node 1, which was waiting with more work,
///    opens the next round. So one lap delivers the result and gathers the next bids.
/// 5. If no other member had a bid on the token, node 0 holds it: hold_here(). The others have voted "none", and those
///    votes count for its next rounds, too. A member that gets work sends a copy to node 0, and gets the result from
///    it: wake_arrived(), became_durable(), results_arrived().
///
/// With `linger`, a token that rests stays for that long when work comes, and then one lap gathers all work.
///
/// If the token is overdue or a step is fenced, this class only records it: take_suspicion(). Membership ends the
/// epoch.
class TokenHandler {
public:
    TokenHandler(Context& context, Clients& clients)
        : context_{context}, clients_{clients}, wait_{context, clients, view_} {}

    /// The node enters a view. @param outbound  the link to the successor; none where this node is the only member.
    void begin(const View& view, std::optional<LinkId> outbound);
    /// The epoch is over: a token that is held here is dropped.
    void end();
    /// The coordinator makes the epoch's only token.
    void start();

    void token_arrived(Token token);
    void hop_acked(const HopAck& ack);
    void wake_arrived(NodeId from, const Wake& wake);
    void wake_acked() { wait_.wake_acked(); }
    void request_arrived() { gathering_.request_came(context_.now.steady); }
    /// The actions of this step have the acks of rounds that this node wrote.
    void acks_sent() { gathering_.acks_sent(context_.actions, context_.now.steady); }
    /// Acts on the work that earlier steps brought: a holder closes or opens a round, another member wakes the holder.
    /// Called after every step that brought no new work itself (see `work_waits_` in node.cpp).
    void act_on_work();
    void ticked();
    /// Asks the holder for a sign of life, because it may have stopped.
    void probe();
    /// The segment is sealed. Either the holder did it, and continues in another segment, or the epoch is over.
    void found_sealed();

    // What the ledger answers. An answer that comes after the end of its epoch changes nothing: this node reads in the
    // next epoch what was decided.
    void round_written(std::uint64_t hash = 0);
    void round_refused(DecideRefusal why);
    /// The ledger says that this round begins a new file of the output.
    void output_full(RoundRecord record);
    void rotated(SegmentNumber segment);
    /// This node's own sync has reached `round`: tells the members that have messages in the rounds up to there.
    void became_durable(Round round);
    /// The holder has sent the results of rounds that it decided while it held the token.
    void results_arrived(NodeId holder, std::vector<RoundResult> results);

    /// The reason why the epoch has to end, if one was found since the last call.
    [[nodiscard]] std::optional<Suspicion> take_suspicion() { return std::exchange(suspicion_, std::nullopt); }
    /// The token is here, or passed here or gave a sign of life within the last token timeout.
    [[nodiscard]] bool token_is_alive() const { return held_ || wait_.token_is_alive(); }
    [[nodiscard]] const std::optional<Token>& held() const { return held_; }
    [[nodiscard]] bool holds() const { return held_.has_value(); }
    /// The ring needs nothing more of this node: the token is elsewhere or rests here, and all that was written here is
    /// durable. (Results that are on the token are in the ledger, too, where the next epoch reads them.)
    [[nodiscard]] bool may_leave() const {
        return (!held_ || hold_ == Hold::parked || hold_ == Hold::held) && undurable_.empty();
    }
    [[nodiscard]] bool has_seen(Hop hop) const { return hop <= last_hop_; }
    /// The token is here and stays until this node acts on work, or a remote ledger answers.
    [[nodiscard]] bool stays_here() const {
        if (context_.config.remote_ledger) return holds();
        return hold_ == Hold::parked || hold_ == Hold::held;
    }
    /// The token rests here, and nobody is known to have work.
    [[nodiscard]] bool parked() const { return hold_ == Hold::parked && !linger_until_; }
    /// See Node::holder_hint().
    [[nodiscard]] std::optional<NodeId> holder_hint() const;
    [[nodiscard]] SegmentNumber segment() const { return segment_; }
    /// This process did not run for a while: restarts the timeouts, so that it blames no other node.
    void forgive() {
        wait_.forgive();
        sent_at_ = context_.now.steady;
    }
    [[nodiscard]] std::optional<Instant> next_wakeup() const;
    void check_invariants() const;

private:
    enum class Hold {
        none,      ///< the token is elsewhere
        rotating,  ///< the ledger was asked for a new segment
        deciding,  ///< the ledger was asked to decide and write a round
        held,      ///< as parked, but the token has results that it has to bring to the others before long
        parked,    ///< nobody has work; if the token has an open round, every other member has voted "none" in it
    };

    /// Does what the token needs here: closes this node's round, votes, opens a round, parks the token, or forwards it.
    /// @param handed_over  this node waited for the token, and its work is written by now. It opens a round all the
    ///                     same, so that the token comes to rest here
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
    /// The token that is sent has a bid of this node that is large enough to be spilled to the volume.
    [[nodiscard]] bool spills_bid() const;
    void enter(SegmentNumber segment);
    void apply_round(RoundResult& result, NodeId writer);
    void watch_holder();
    /// @return whether one was begun.
    [[nodiscard]] bool checkpoint_if_due();
    void checkpoint_began();
    [[nodiscard]] bool solo() const { return view_.members.size() == 1; }
    [[nodiscard]] std::uint64_t all_votes() const;
    [[nodiscard]] bool elected() const;
    /// The ledger has answered. @return whether that is what this node waits for, and not an answer from an older epoch
    [[nodiscard]] bool takes_answer() { return --asked_ == 0 && (hold_ == Hold::deciding || hold_ == Hold::rotating); }
    /// There is something for a round that closes here beside the bids on the token. The end of a period counts, too.
    [[nodiscard]] bool has_bids_here() const {
        return clients_.has_work() || reported_.has_copies() || context_.round_is_due();
    }
    /// This node or another member is known to have something for a round.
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
    std::optional<Token> sent_;  ///< forwarded, and neither acked nor come round
    Instant sent_at_;
    Instant resend_at_;
    std::optional<Instant> linger_until_;  ///< the token rests here although there is work; then a round is opened
    Instant hold_until_;
    int asked_ = 0;                      ///< rounds and rotations that the ledger has not answered, of any epoch
    std::optional<RoundRecord> record_;  ///< complete, and waits for a new segment
    std::optional<RoundResult> result_;  ///< of the round that is being decided
    std::uint64_t bidders_ = 0;          ///< members with a bid in the round that is being decided
    bool others_bid_ = false;            ///< other members had bids on the token of that round
    std::optional<Hop> bid_in_;          ///< the open round that has this node's bid

    TokenWait wait_;
    ReportedWork reported_;
    Gathering gathering_;
    Instant deciding_since_;
    HolderHint hint_;
    std::optional<NodeId> lone_bidder_;  ///< the last rounds that closed here held nothing but this member's copies
    unsigned lone_rounds_ = 0;           ///< how many such rounds there were in a row

    std::deque<std::pair<Round, std::uint64_t>> undurable_;  ///< rounds written here, and the members with bids in them
    std::uint64_t segment_bytes_ = 0;
    std::uint64_t checkpoint_bytes_ = 0;
    std::uint64_t checkpoint_rounds_ = 0;
    bool file_rotated_ = false;  ///< this node began a new output.txt, and no checkpoint covers the rotated file yet
    std::map<NodeId, Tip> results_sent_;  ///< how far a member was told results without the token
    std::optional<Suspicion> suspicion_;
};

}  // namespace anel
