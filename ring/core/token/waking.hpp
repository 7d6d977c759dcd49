// When the ring is idle, the token rests at one member. A member that receives work notifies the holder with a Wake
// message.
#pragma once

#include <optional>

#include "ring/core/clients/clients.hpp"
#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Wakes the holder when this node needs the token, and detects when the token is overdue.
///
/// For example, a client pushes to node 2 while the token is parked at node 0. Node 2 immediately sends a wake to node
/// 0. If neither the token nor a reply arrives, it resends the wake to all members every 20 to 40 ms. After the 300 ms
/// token timeout, node 2 ends the epoch.
///
/// In a slow lap, every member may be waiting. One of them then asks for all: the others postpone their wakes when they
/// get its wake, and it relays the reply to them. Each member's timer is a little longer than those of the members before
/// it, so that they do not all ask at once. A relayed reply is never relayed again, so only the token itself can keep a
/// member from timing out.
///
/// If all clients are at the holder, no member would notice it freezing. Its successor therefore pings it for a few
/// seconds after each round. If a ping is not answered promptly, the successor asks for the token as above.
class TokenWait {
public:
    /// @param view  the current view, which must outlive this object
    TokenWait(Context& context, const Clients& clients, const View& view)
        : context_{context}, clients_{clients}, view_{view} {}

    /// Resets the state for a new epoch, in which the coordinator is the first holder.
    void begin();
    void end();

    /// Records where the token is likely to be parked. Wakes are sent to this member first.
    void holder_is(NodeId node) { presumed_holder_ = node; }
    /// Records that this node is forwarding the token.
    /// @param will_return  the token will come around again by itself, so we do not need to request it
    void token_left(const Token& token, bool will_return) {
        will_return_ = will_return;
        if (token.open && !token.open->bids.empty()) voted_at_ = context_.now.steady;
    }
    [[nodiscard]] bool will_return() const { return will_return_; }
    /// Returns true if this node is waiting for the token in order to submit client requests.
    [[nodiscard]] bool is_for_clients() const { return since_ && !probing_; }

    /// Records that the ring is in use. A busy holder reports its rounds at least once per `hold_token`.
    void round_applied() { in_use_until_ = context_.now.steady + 3 * context_.config.timing.hold_token; }
    /// Starts waiting for the token if this node needs it and is not already waiting.
    void wait_if_needed();
    /// Requests the token even though no client needs it, to check that the holder is responsive.
    void probe();
    /// Records that the holder is alive and will forward the token. Returns false if the reply is of no concern to us.
    [[nodiscard]] bool wake_acked(const WakeAck& ack);
    /// Postpones our next wake, because another member is asking for the token.
    void other_member_waits();
    /// Stops waiting, because the token has arrived or is no longer needed.
    void served();
    /// Resends the Wake message when it is due. Returns false if the token is overdue.
    /// @param is_on_slow_hop  this node is still sending the token, so only it could answer a wake
    [[nodiscard]] bool ticked(bool is_on_slow_hop);

    /// Returns true if we have seen the token or heard from its holder within the last token timeout.
    [[nodiscard]] bool token_is_alive() const;
    /// Restarts the timeout after this process was paused.
    void forgive() { heard(); }
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

private:
    [[nodiscard]] bool needs_token() const { return clients_.has_work() || clients_.has_bid() || probing_; }
    void heard();
    /// Returns when to send a ping, or when the outstanding one is late.
    [[nodiscard]] std::optional<Instant> ping_due() const;
    /// Returns when to wake all members if nothing happens for this long.
    [[nodiscard]] Instant turn_after(Duration Timing::* time) const;
    void wake(NodeId member, bool is_retry);

    Context& context_;
    const Clients& clients_;
    const View& view_;
    NodeId presumed_holder_;
    bool will_return_ = false;
    std::optional<Instant> voted_at_;  ///< when the token left with bids, until it comes back
    std::optional<Instant> since_;
    std::int64_t factor_ = 1;  ///< the TimeoutFactor at `since_`
    bool probing_ = false;
    Instant last_heard_at_;           ///< when we last saw the token or heard from its holder
    std::optional<Instant> wake_at_;  ///< when the next wake is due
    bool owes_reply_ = false;         ///< we have woken all members, and they are waiting for us to relay the reply
    Instant in_use_until_;
    std::optional<Instant> pinged_at_;  ///< when the outstanding ping was sent
};

}  // namespace anel
