// Connects the token to the rest of the node. To learn how the ring works, read strict_ring.hpp.
#pragma once

#include <optional>

#include "ring/core/token/shortcuts/fast_ring.hpp"
#include "ring/core/token/strict_ring.hpp"

namespace anel {

/// A reason for this node to end the epoch.
struct Suspicion {
    SuspectReason reason = SuspectReason::token_overdue;
    NodeId about;
};

/// Passes each input to the epoch's mode, or to a part that both modes use. There is only one of each part, because a
/// ledger call can outlast its epoch, and the next epoch may have the other mode.
///
/// This class does not end the epoch itself. It records failures, such as an overdue token or a write that the ledger
/// rejected, and the caller passes them to Membership (see suspicion).
class TokenHandler {
public:
    TokenHandler(Context& context, Clients& clients) : context_{context}, clients_{clients} {}

    /// Called when the node enters a view.
    /// @param outbound  the link to the successor, or nullopt if this node is the only member
    void begin(const View& view, std::optional<LinkId> outbound);
    /// Called when the epoch ends. Discards the token if this node holds it.
    void end();
    /// Creates the epoch's token. Only the coordinator calls this, and only once.
    void start();

    void token_arrived(Token token);
    void hop_acked(const HopAck& ack) { token_.hop_acked(ack); }
    void ticked();

    // The ledger's responses to a write.
    void round_written(std::uint64_t hash = 0);
    void round_refused(DecideRefusal why);
    void output_full(RoundRecord record) { rounds_.writer().output_full(std::move(record)); }
    void rotated(SegmentNumber segment) { rounds_.writer().rotated(segment); }
    /// Called when this node has synced up to `round`, and has added its own clients' acks to the pending actions.
    void became_durable(Round round) { mode_->became_durable(round); }

    /// Processes queued work. If the token is resting here, this opens a round, and otherwise it wakes the holder. The
    /// node defers this call while requests are still arriving, so that they share one round.
    void act_on_work();
    void wake_arrived(NodeId from, const Wake& wake);
    /// See TokenWait::wake_acked().
    [[nodiscard]] bool wake_acked(const WakeAck& ack) { return wait_.wake_acked(ack); }
    /// Checks that the holder is still responsive.
    void probe();
    /// Called when the current journal segment turns out to be sealed. Either the holder has started a new segment, or
    /// the epoch has ended.
    void found_sealed();
    /// Restarts the timeouts after this process was paused, so that it does not wrongly suspect other nodes.
    void forgive();

    /// Returns the fast mode, for the inputs that only it takes. Returns null in a strict epoch.
    [[nodiscard]] FastRing* fast() { return mode_ == &fast_ ? &fast_ : nullptr; }
    /// See Node::holder_hint().
    [[nodiscard]] std::optional<NodeId> holder_hint() const {
        return mode_ == &fast_ ? fast_.holder_hint() : std::nullopt;
    }
    /// See Node::may_sync_in_loop().
    [[nodiscard]] bool may_sync_in_loop() const { return mode_ == &fast_ || token_.is_solo(); }

    /// Returns the reason to end the epoch, if there is one.
    [[nodiscard]] std::optional<Suspicion> suspicion() const;
    /// Returns true if we hold the token, or have seen it or heard from its holder within the last token timeout.
    [[nodiscard]] bool token_is_alive() const { return holds() || wait_.token_is_alive(); }
    [[nodiscard]] const std::optional<Token>& held() const { return token_.held(); }
    [[nodiscard]] bool holds() const { return held().has_value(); }
    /// Returns true if the token is resting or elsewhere, and all rounds that this node wrote are durable.
    [[nodiscard]] bool may_leave() const {
        return (!holds() || token_.is_resting()) && rounds_.writer().unsynced() == 0;
    }
    [[nodiscard]] bool has_seen(Hop hop) const { return token_.has_seen(hop); }
    /// Returns true if the token is resting here, and nobody is known to be waiting for it.
    [[nodiscard]] bool parked() const { return token_.is_resting() && held()->closed.empty(); }
    [[nodiscard]] SegmentNumber segment() const { return rounds_.writer().segment(); }
    [[nodiscard]] std::optional<Instant> next_wakeup() const;
    void check_invariants() const;

private:
    Context& context_;
    Clients& clients_;
    View view_;
    TokenPassing token_{context_, view_};
    TokenWait wait_{context_, clients_, view_};
    Rounds rounds_{context_, clients_, view_, token_, wait_};
    StrictRing strict_{context_, view_, token_, wait_, rounds_};
    FastRing fast_{context_, clients_, view_, token_, wait_, rounds_};
    RingMode* mode_ = &strict_;
    std::optional<NodeId> overdue_at_;  ///< the member at which the token has not arrived in time
};

}  // namespace anel
