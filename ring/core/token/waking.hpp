// When the ring is idle, the token is parked at one member. A member that receives work notifies the holder with a Wake
// message. TokenWait implements the sending side, and ReportedWork the holder's side.
#pragma once

#include <map>
#include <optional>
#include <vector>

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
    /// Records the token's arrival. Returns true if this node was waiting for the token in order to submit client
    /// requests.
    bool token_came();

    /// Starts waiting for the token if this node needs it and is not already waiting.
    void wait_if_needed();
    /// Requests the token even though no client needs it, to check that the holder is responsive.
    void probe();
    /// Records that the holder is alive and will forward the token.
    void wake_acked();
    /// Stops waiting for the token. Called when the holder has written this node's messages for us.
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
    [[nodiscard]] Wake wake() const;

    Context& context_;
    const Clients& clients_;
    const View& view_;
    NodeId presumed_holder_;
    bool left_with_bids_ = false;
    std::optional<Instant> since_;
    bool probing_ = false;
    Instant last_heard_at_;           ///< when we last saw the token or heard from its holder
    std::optional<Instant> wake_at_;  ///< when the next wake is due
};

/// Collects the Wake messages that the holder receives. It tracks which members need the token, and stores any client
/// pushes that were attached.
class ReportedWork {
public:
    void add(NodeId from, const Wake& wake);

    /// Records that the token must be sent around the ring to reach this member.
    void needs_token(NodeId member) { members_ |= bit_of(member); }

    /// Returns true if a member needs the token because its Wake message did not include all of its requests.
    [[nodiscard]] bool wants_token() const { return members_ != 0; }
    [[nodiscard]] bool by_others_than(NodeId node) const { return (members_ & ~bit_of(node)) != 0; }
    void forget_members() { members_ = 0; }

    [[nodiscard]] bool has_copies() const { return !copies_.empty(); }
    /// Adds the pushes from each member's wake to `bids`. Skips members that already have a bid in the round, because
    /// their current or next bid contains the same messages.
    void move_copies_to(std::vector<Bid>& bids);
    void forget_copies() { copies_.clear(); }

private:
    std::uint64_t members_ = 0;  ///< a bit mask of the members that need the token
    std::map<NodeId, Bid> copies_;
};

}  // namespace anel
