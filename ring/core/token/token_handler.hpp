// The textbook token ring: receive, bid, vote, elect, write, forward, retransmit.
#pragma once

#include <optional>

#include "ring/core/token/round_writer.hpp"
#include "ring/core/token/waking.hpp"

namespace anel {

/// A reason for this node to end the epoch.
struct Suspicion {
    SuspectReason reason = SuspectReason::token_overdue;
    NodeId about;
};

/// Handles the current epoch's token on one member. In each round, the members elect the one with the earliest message
/// as the writer (Chang and Roberts, 1979). For example, nodes 0, 1 and 2 have messages stamped 30, 10 and 20:
/// 1. Node 0 has the token. It opens a round with itself as the candidate, adds its messages (its *bid*) and its vote,
///    and sends the token to node 1 (open_round, vote, forward).
/// 2. Node 1 adds its bid, and replaces the candidate because 10 is earlier than 30 (token_arrived, serve, vote, stand).
/// 3. Node 2 adds its bid and votes for node 1. Node 0 votes for it too, and so would a node without messages.
/// 4. The token returns to node 1 with every vote. Node 1 sorts all the messages and writes them (close_round).
/// 5. Node 1 puts the result on the token and forwards it (round_written, finish_round). Each member applies the
///    result, and the first one with new messages opens the next round. If there is none, the token rests at node 1
///    until a member wakes it (waking.hpp).
/// 6. Once the round is on disk, node 1 tells the members that bid, and they ack their clients (became_durable).
///
/// Three rules guarantee that an epoch has only one token, and safety depends on all of them (docs/DESIGN.md, section
/// 3). First, the coordinator creates the token only once. Second, a member accepts a token only from its predecessor
/// in the current view. Third, a member ignores a token unless its hop number is higher than any seen before.
///
/// For example, node 0 sends hop 7 to node 1, which forwards the token as hop 8. Node 1 does not ack, because the
/// token's return to node 0 proves that it arrived. If it does not return within 50 ms (a sixth of the timeout), node 0
/// resends hop 7. Node 1 then acks the duplicate and drops it. A large token is acked at once and never resent. If it
/// is lost, the epoch ends, and the members bid again in the next one.
///
/// This class does not end the epoch itself. It records failures, such as an overdue token or a write that the ledger
/// rejected, and the caller passes them to Membership (see take_suspicion).
///
/// The strict mode runs this class as it is, so you can ignore `virtual`. It is there for the fast mode (shortcuts/).
class TokenHandler {
public:
    TokenHandler(Context& context, Clients& clients) : context_{context}, clients_{clients} {}
    TokenHandler(const TokenHandler&) = delete;  // the members hold references to each other
    TokenHandler& operator=(const TokenHandler&) = delete;
    virtual ~TokenHandler() = default;

    /// Called when the node enters a view.
    /// @param outbound  the link to the successor, or nullopt if this node is the only member
    virtual void begin(const View& view, std::optional<LinkId> outbound);
    /// Called when the epoch ends. Discards the token if this node holds it.
    virtual void end();
    /// Creates the epoch's token. Only the coordinator calls this, and only once.
    void start();

    virtual void token_arrived(Token token);
    void hop_acked(const HopAck& ack);
    virtual void ticked();

    // The ledger's responses to a write.
    void round_written(std::uint64_t hash = 0);
    void round_refused(DecideRefusal why);
    void output_full(RoundRecord record) { writer_.output_full(std::move(record)); }
    void rotated(SegmentNumber segment) { writer_.rotated(segment); }
    /// Called when this node has synced up to `round`. Notifies the members that had bids in the synced rounds.
    void became_durable(Round round);

    /// Processes queued work. If the token is resting here, this opens a round, and otherwise it wakes the holder. The
    /// node defers this call while requests are still arriving, so that they share one round.
    void act_on_work();
    virtual void wake_arrived(NodeId from, const Wake& wake);
    void wake_acked() { wait_.wake_acked(); }
    /// Checks that the holder is still responsive.
    void probe();
    /// Called when the current journal segment turns out to be sealed. Either the holder has started a new segment, or
    /// the epoch has ended.
    void found_sealed();
    /// Restarts the timeouts after this process was paused, so that it does not wrongly suspect other nodes.
    void forgive();

    /// Returns and clears the pending reason to end the epoch, if any.
    [[nodiscard]] std::optional<Suspicion> take_suspicion() { return std::exchange(suspicion_, std::nullopt); }
    /// Returns true if we hold the token, or have seen it or heard from its holder within the last token timeout.
    [[nodiscard]] bool token_is_alive() const { return held_ || wait_.token_is_alive(); }
    [[nodiscard]] const std::optional<Token>& held() const { return held_; }
    [[nodiscard]] bool holds() const { return held_.has_value(); }
    /// Returns true if the token is resting or elsewhere, and all rounds that this node wrote are durable.
    [[nodiscard]] bool may_leave() const { return (!held_ || is_resting_) && writer_.is_all_durable(); }
    [[nodiscard]] bool has_seen(Hop hop) const { return hop <= last_hop_; }
    [[nodiscard]] bool is_large(const Token& token) const {
        return token.open && token.open->bytes() >= context_.config.large_token_bytes;
    }
    /// Returns true if the token will stay here until there is work to do, or until a remote ledger responds.
    [[nodiscard]] bool stays_here() const { return context_.config.remote_ledger ? holds() : is_resting_; }
    /// Returns true if the token is resting here, and nobody is known to be waiting for it.
    [[nodiscard]] bool parked() const { return is_resting_ && held_->closed.empty(); }
    [[nodiscard]] SegmentNumber segment() const { return writer_.segment(); }
    [[nodiscard]] virtual std::optional<Instant> next_wakeup() const;
    virtual void check_invariants() const;

protected:
    // The steps of a round, in order.
    void apply_closed_rounds();
    virtual void apply_round(RoundResult& result, NodeId writer);
    virtual void serve();
    virtual void open_round();
    void put_round_on_token();
    virtual void vote();
    [[nodiscard]] virtual bool beats_candidate() const;
    void stand();
    void add_bid(std::optional<Bid> bid);
    virtual void round_returned();
    void close_round();
    void finish_round(ClosedRound closed);
    virtual void pass_on(OpenRound finished);
    virtual void forward();
    void rest();
    virtual void stop_resting() { open_round(); }
    virtual void notify(NodeId member, Round durable);

    /// Returns true if a request is waiting here or at another member, or if a rotation or checkpoint needs a round.
    [[nodiscard]] virtual bool has_work() const {
        return clients_.has_work() || woken_by_ != 0 || context_.round_is_due();
    }
    /// Returns true if every other member has voted for the candidate.
    [[nodiscard]] bool elected() const;
    [[nodiscard]] ClosedRound closed_round() const;
    void settle_bid(const ClosedRound& round);
    void end_epoch() { suspicion_ = Suspicion{SuspectReason::epoch_must_end, self()}; }
    [[nodiscard]] NodeId self() const { return context_.config.self; }
    [[nodiscard]] bool solo() const { return view_.members.size() == 1; }

    Context& context_;
    Clients& clients_;
    View view_;

    std::optional<Token> held_;
    std::optional<Hop> bid_in_;  ///< the open round that contains this node's bid
    RoundWriter writer_{context_, clients_};

    bool is_resting_ = false;
    std::uint64_t woken_by_ = 0;  ///< a bit mask of the members that have asked for the token
    TokenWait wait_{context_, clients_, view_};

private:
    void send();
    [[nodiscard]] bool is_on_slow_hop() const;

    std::optional<Suspicion> suspicion_;
    std::optional<LinkId> outbound_;
    Hop last_hop_;
    std::optional<Token> sent_;  ///< the forwarded token, until it is acked or returns
    Instant sent_at_;
    std::optional<Instant> resend_at_;
};

}  // namespace anel
