// The fast mode: the textbook ring (token_handler.hpp), plus the shortcuts in this folder.
//
// Each shortcut has a header that says what it saves and why it is safe. This class connects them, and adds two that
// need no state. A member never stands against the candidate, which saves up to a lap. And the member that opens a round
// bids only when it closes it, so its own messages never travel. Both are safe because any holder may write.
#pragma once

#include "ring/core/token/shortcuts/direct_bids.hpp"
#include "ring/core/token/shortcuts/gathering.hpp"
#include "ring/core/token/shortcuts/handover.hpp"
#include "ring/core/token/shortcuts/holder_hint.hpp"
#include "ring/core/token/shortcuts/standing_votes.hpp"
#include "ring/core/token/token_handler.hpp"

namespace anel {

class FastTokenHandler final : public TokenHandler {
public:
    FastTokenHandler(Context& context, Clients& clients);

    void begin(const View& view, std::optional<LinkId> outbound) override;
    void end() override;
    void token_arrived(Token token) override;
    void ticked() override;
    void wake_arrived(NodeId from, const Wake& wake) override;
    [[nodiscard]] std::optional<Instant> next_wakeup() const override;
    void check_invariants() const override;

    void request_arrived(const Connection& from) { gathering_.request_came(context_.now.steady, &from); }
    /// Called after a sync, once the acks for the synced rounds have been added to the pending actions.
    void acks_sent();
    /// Applies results that the holder sent directly, without forwarding the token.
    void results_arrived(NodeId holder, std::vector<RoundResult> results);
    /// See Node::holder_hint().
    [[nodiscard]] std::optional<NodeId> holder_hint() const;

private:
    void apply_round(RoundResult& result, NodeId writer) override;
    void serve() override;
    void open_round() override;
    void vote() override;
    [[nodiscard]] bool beats_candidate() const override { return false; }
    void round_returned() override;
    void pass_on(OpenRound finished) override;
    void forward() override;
    void stop_resting() override;
    void notify(NodeId member, Round durable) override;
    [[nodiscard]] bool has_work() const override { return TokenHandler::has_work() || direct_.has_copies(); }

    [[nodiscard]] bool waits_for_sync() const;
    void bid_and_close();
    [[nodiscard]] bool may_keep_token(const OpenRound& finished) const;
    /// Returns true if there is something to write without a lap.
    [[nodiscard]] bool has_bids_here() const {
        return clients_.has_work() || direct_.has_copies() || context_.round_is_due();
    }
    /// Returns true if the token is resting with results that other members have not seen, and no lap is scheduled.
    [[nodiscard]] bool keeps_results() const { return is_resting_ && !held_->closed.empty(); }

    StandingVotes standing_;
    DirectBids direct_;
    Handover handover_;
    Gathering gathering_;
    Instant syncing_since_;
    HolderHint hint_;
    bool was_asked_for_ = false;  ///< this node had requested the token that is just arriving
    bool others_bid_ = false;     ///< other members put bids on the token in the round that is being written
};

}  // namespace anel
