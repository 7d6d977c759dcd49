// When the ring is idle, the token rests at one member. A member that receives work notifies the holder with a Wake
// message.
#pragma once

#include <functional>
#include <optional>

#include "ring/core/clients/clients.hpp"
#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Wakes the holder when this node needs the token, and detects when the token is overdue.
///
/// For example, a client pushes to node 2 while the token is parked at node 0. Node 2 immediately sends a wake to node
/// 0. If neither the token nor a reply arrives, it resends the wake to all members every 20 ms. After the 300 ms token
/// timeout, node 2 ends the epoch.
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
    /// Records that this node forwarded the token. If the token carries bids, it will come around again to deliver the
    /// round's result, so we do not need to request it.
    void token_left(bool with_bids) { left_with_bids_ = with_bids; }
    /// Returns true if this node is waiting for the token in order to submit client requests.
    [[nodiscard]] bool is_for_clients() const { return since_ && !probing_; }
    /// Sets a function that may add to each wake before it is sent.
    void on_wake(std::function<void(Wake&)> fill) { fill_ = std::move(fill); }

    /// Starts waiting for the token if this node needs it and is not already waiting.
    void wait_if_needed();
    /// Requests the token even though no client needs it, to check that the holder is responsive.
    void probe();
    /// Records that the holder is alive and will forward the token.
    void wake_acked();
    /// Stops waiting, because the token has arrived or is no longer needed.
    void served();
    /// Resends the Wake message when it is due. Returns false if the token is overdue.
    [[nodiscard]] bool ticked();

    /// Returns true if we have seen the token or heard from its holder within the last token timeout.
    [[nodiscard]] bool token_is_alive() const;
    /// Restarts the timeout after this process was paused.
    void forgive() { last_heard_at_ = context_.now.steady; }
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

private:
    [[nodiscard]] bool needs_token() const { return clients_.has_work() || clients_.has_bid() || probing_; }
    void wake(NodeId member, bool is_retry);

    Context& context_;
    const Clients& clients_;
    const View& view_;
    std::function<void(Wake&)> fill_;
    NodeId presumed_holder_;
    bool left_with_bids_ = false;
    std::optional<Instant> since_;
    bool probing_ = false;
    Instant last_heard_at_;           ///< when we last saw the token or heard from its holder
    std::optional<Instant> wake_at_;  ///< when the next wake is due
};

}  // namespace anel
