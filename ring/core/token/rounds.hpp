// The steps of a round that both modes share: open it, bid in it, write it, and apply its result.
#pragma once

#include <optional>

#include "ring/core/token/round_writer.hpp"
#include "ring/core/token/token_passing.hpp"
#include "ring/core/token/waking.hpp"

namespace anel {

/// A round that this node has closed, and whose outcome is now the last entry of Token::closed.
struct FinishedRound {
    OpenRound round;          ///< without its bids
    bool was_shared = false;  ///< another member had a bid in it
    bool was_large = false;   ///< see NodeConfig::large_round_bytes
};

/// Works on the token while it is here, and never moves it. The mode decides when to take each step.
class Rounds {
public:
    Rounds(Context& context, Clients& clients, const View& view, TokenPassing& token, TokenWait& wait)
        : context_{context}, clients_{clients}, view_{view}, token_{token}, wait_{wait} {}

    void end();

    /// Puts an empty round on the token, with this node as its candidate.
    void open();
    /// Bids as many of our clients' requests as fit on the token, unless we already have a bid in this round.
    void bid();
    /// Adds a bid from Clients::make_bid(). If there was no room for one, marks the round as full.
    void add_bid(std::optional<Bid> bid);
    /// Returns true if every other member has voted for the candidate, and has put back the bids that it kept.
    /// Otherwise, the epoch must end.
    [[nodiscard]] bool check_votes();

    /// Sorts the round's messages, and asks the ledger to write them. The round finishes at once if it contains nothing
    /// new, and otherwise in written() or refused(), unless its epoch ends.
    [[nodiscard]] std::optional<FinishedRound> close();
    [[nodiscard]] std::optional<FinishedRound> written(std::uint64_t hash);
    [[nodiscard]] std::optional<FinishedRound> refused(DecideRefusal why);
    /// Returns the other members that had bids in the rounds that this node has now synced.
    [[nodiscard]] std::vector<NodeId> became_durable(Round round);

    /// Applies the rounds that other members have closed, and removes ours from the token, because they have made their
    /// lap. Returns false if we have missed a round, in which case the epoch must end.
    [[nodiscard]] bool apply_results();
    void apply(RoundResult& result);

    /// Returns true if a request is waiting here, or if a rotation or checkpoint needs a round.
    [[nodiscard]] bool is_needed() const { return clients_.has_work() || context_.round_is_due(); }
    /// Stops all work on rounds. All bids are resubmitted in the next epoch.
    void end_epoch() { epoch_must_end_ = true; }
    [[nodiscard]] bool epoch_must_end() const { return epoch_must_end_; }
    [[nodiscard]] RoundWriter& writer() { return writer_; }
    [[nodiscard]] const RoundWriter& writer() const { return writer_; }

private:
    [[nodiscard]] ClosedRound closed_round() const;
    [[nodiscard]] FinishedRound finish(ClosedRound closed);
    void settle_bid(const ClosedRound& round);
    [[nodiscard]] NodeId self() const { return context_.config.self; }

    Context& context_;
    Clients& clients_;
    const View& view_;
    TokenPassing& token_;
    TokenWait& wait_;
    RoundWriter writer_{context_, clients_};
    std::optional<Hop> bid_in_;  ///< the open round that contains this node's bid
    FinishedRound closing_;
    bool epoch_must_end_ = false;
};

}  // namespace anel
