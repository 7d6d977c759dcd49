// The textbook token ring: receive, bid, vote, elect, write, forward.
#pragma once

#include "ring/core/token/kept_bids.hpp"
#include "ring/core/token/ring_mode.hpp"

namespace anel {

/// One member of a strict ring. In each round, the members elect the one with the earliest message as the writer (Chang
/// and Roberts, 1979). For example, nodes 0, 1 and 2 have messages stamped 30, 10 and 20:
/// 1. Node 0 has the token. It opens a round with itself as the candidate, adds its messages (its *bid*) and its vote,
///    and sends the token to node 1 (open_round, vote, forward). Had the bid been large, the token would only
///    list it, and node 0 would keep the messages until the token passes again (kept_bids.hpp).
/// 2. Node 1 adds its bid, and replaces the candidate because 10 is earlier than 30 (token_arrived, serve, vote).
/// 3. Node 2 adds its bid and votes for node 1. Node 0 votes for it too, and so would a node without messages.
/// 4. The token returns to node 1 with every vote. Node 1 sorts all the messages and writes them (round_returned).
/// 5. Node 1 puts the result on the token, and keeps it for up to 20 ms, so that the next lap can do a second job
///    (round_finished):
///    - Others have bid, so it waits for its sync. Each member then acks its clients as the result passes, and node 1
///      opens the next round when this *ack lap* ends (became_durable).
///    - Had only node 1 bid, it would wait for the next message, whose round would take the result along (advance).
/// 6. When there is nothing left to do, the token rests until a member wakes its holder (waking.hpp).
class StrictRing final : public RingMode {
public:
    StrictRing(Context& context, const View& view, TokenPassing& token, TokenWait& wait, Rounds& rounds)
        : context_{context}, view_{view}, token_{token}, wait_{wait}, rounds_{rounds} {}

    void reset() override;
    void token_arrived() override;
    void open_round() override;
    void round_finished(FinishedRound finished) override;
    void became_durable(Round round) override;
    void wake_arrived(NodeId, const Wake&) override { is_wanted_ = true; }
    void advance() override;
    [[nodiscard]] std::optional<Instant> next_wakeup() const override;

private:
    void serve();
    void vote();
    [[nodiscard]] bool beats_candidate() const;
    void round_returned();
    void forward();
    [[nodiscard]] bool will_return() const;
    [[nodiscard]] bool is_ack_lap() const { return !token_->closed.empty() && token_->closed.back().durable; }
    [[nodiscard]] bool has_work() const { return rounds_.is_needed() || is_wanted_; }
    [[nodiscard]] NodeId self() const { return context_.config.self; }

    Context& context_;
    const View& view_;
    TokenPassing& token_;
    TokenWait& wait_;
    Rounds& rounds_;
    KeptBids kept_;
    bool is_wanted_ = false;             ///< another member is counting on this node to open a round
    std::optional<Instant> keep_until_;  ///< set while this node keeps the token after a write
};

}  // namespace anel
