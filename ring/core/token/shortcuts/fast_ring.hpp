// The fast mode: a token ring without the election of strict_ring.hpp, and with the shortcuts in this folder.
//
// Each shortcut has a header that says what it saves and why it is safe. This class connects them, and adds two that
// need no state. A member never stands against the candidate, which saves up to a lap. And the member that opens a round
// bids only when it closes it, so its own messages never travel. Both are safe because any holder may write.
#pragma once

#include "ring/core/token/ring_mode.hpp"
#include "ring/core/token/shortcuts/direct_bids.hpp"
#include "ring/core/token/shortcuts/gathering.hpp"
#include "ring/core/token/shortcuts/handover.hpp"
#include "ring/core/token/shortcuts/holder_hint.hpp"
#include "ring/core/token/shortcuts/standing_votes.hpp"

namespace anel {

class FastRing final : public RingMode {
public:
    FastRing(Context& context, Clients& clients, const View& view, TokenPassing& token, TokenWait& wait, Rounds& rounds)
        : context_{context}, clients_{clients}, view_{view}, token_{token}, wait_{wait}, rounds_{rounds} {}

    void reset() override;
    void token_arrived() override;
    void open_round() override;
    void round_finished(FinishedRound finished) override;
    void became_durable(Round round) override;
    void wake_arrived(NodeId from, const Wake& wake) override;
    void advance() override;
    [[nodiscard]] std::optional<Instant> next_wakeup() const override;

    void request_arrived(const Connection& from) { gathering_.request_came(context_.now.steady, &from); }
    /// Applies results that the holder sent directly, without forwarding the token.
    void results_arrived(NodeId holder, std::vector<RoundResult> results);
    /// See Node::holder_hint().
    [[nodiscard]] std::optional<NodeId> holder_hint() const { return hint_.for_clients_of(self()); }
    void check_invariants() const;

private:
    void serve();
    void vote();
    void forward();
    void round_returned();
    void note_write();
    [[nodiscard]] bool waits_for_sync() const;
    void bid_and_close();
    [[nodiscard]] bool may_keep_token(const OpenRound& finished) const;
    /// Returns true if there is something to write without a lap.
    [[nodiscard]] bool has_bids_here() const { return rounds_.is_needed() || direct_.has_copies(); }
    [[nodiscard]] bool has_work() const { return has_bids_here() || woken_by_ != 0; }
    /// Returns true if the token is resting with results that other members have not seen, and no lap is scheduled.
    [[nodiscard]] bool keeps_results() const { return token_.is_resting() && !token_->closed.empty(); }
    [[nodiscard]] NodeId self() const { return context_.config.self; }

    Context& context_;
    Clients& clients_;
    const View& view_;
    TokenPassing& token_;
    TokenWait& wait_;
    Rounds& rounds_;
    StandingVotes standing_;
    DirectBids direct_;
    Handover handover_;
    Gathering gathering_;
    Instant syncing_since_;
    HolderHint hint_;
    std::uint64_t woken_by_ = 0;  ///< a bit mask of the members that have asked for the token
    bool others_bid_ = false;     ///< other members put bids on the token in the round that is being written
};

}  // namespace anel
