// Waking the holder. Where nobody has work, the token rests at one member. A member that gets work tells the holder
// with a `wake`. TokenWait is the member that wakes, ReportedWork is what the holder remembers of wakes.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "ring/core/clients/clients.hpp"
#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// What a member does while the token is elsewhere and its clients have work: it wakes the holder, and notices when the
/// token is overdue.
///
/// For example, with a token timeout of 300 ms, a client pushes at node 2 while the token rests at node 0. Node 2
/// sends a `wake` to node 0 at once. If neither the token nor an answer comes within 20 ms, node 2 sends the wake to
/// all members, and again every 20 ms. After 300 ms without any sign of the token it is overdue, and node 2 ends the
/// epoch.
class TokenWait {
public:
    /// @param view  of the present epoch; outlives this object
    TokenWait(Context& context, const Clients& clients, const View& view)
        : context_{context}, clients_{clients}, view_{view} {}

    /// A new epoch begins. Its coordinator starts the token.
    void begin();
    void end();

    /// Wakes go to this member first, because the token rests there when nobody has work.
    void holder_is(NodeId node) { presumed_holder_ = node; }
    /// This node sends the token on. @param with_bids  it will come back with their result, so nobody has to be woken
    /// for it.
    void token_left(bool with_bids) { left_with_bids_ = with_bids; }
    /// The token has come here. @return whether this node was waiting for it because its clients had work.
    bool token_came();

    /// Called while the token is elsewhere: begins to wait if the clients here need the token and no wait has begun.
    void wait_if_needed();
    /// Begins to wait although no client needs the token, because its holder may have stopped.
    void probe();
    /// The holder is alive and will send the token on.
    void wake_acked();
    /// The holder has done this node's work, and the token stays there.
    void served();
    /// Wakes again when that is due. @return false: the token is overdue.
    [[nodiscard]] bool ticked();

    /// The token was here, or its holder gave a sign of life, within the last token timeout.
    [[nodiscard]] bool token_is_alive() const;
    /// This process did not run for a while, so the silence may be its own fault: the wait restarts.
    void forgive() { sign_of_life_at_ = context_.now.steady; }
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
    Instant sign_of_life_at_;         ///< of the token
    std::optional<Instant> wake_at_;  ///< the next wake is due
};

/// What wakes have told the holder: which members have work, and copies of the first messages that wait there.
class ReportedWork {
public:
    void add(NodeId from, const Wake& wake);

    /// The member cannot be served without the token.
    void needs_token(NodeId member) { members_ |= bit_of(member); }

    /// A member has work that was not copied.
    [[nodiscard]] bool wants_token() const { return members_ != 0; }
    [[nodiscard]] bool by_others_than(NodeId node) const { return (members_ & ~bit_of(node)) != 0; }
    void forget_members() { members_ = 0; }

    [[nodiscard]] bool has_copies() const { return !copies_.empty(); }
    /// Adds each copy as its member's bid. A member that has a bid in the round already is skipped: that bid holds
    /// the same messages, or the member's next one will.
    void move_copies_to(std::vector<Bid>& bids);
    void forget_copies() { copies_.clear(); }

private:
    std::uint64_t members_ = 0;  ///< those that want the token, a bit for each, as in votes
    std::map<NodeId, Bid> copies_;
};

}  // namespace anel
