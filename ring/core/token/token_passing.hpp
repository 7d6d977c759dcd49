// Receives, holds and sends the token, in either mode.
#pragma once

#include <optional>

#include "ring/core/context.hpp"

namespace anel {

/// Three rules guarantee that an epoch has only one token, and safety depends on all of them (docs/internals/design.md, section
/// 3). First, the coordinator creates the token only once. Second, a member accepts a token only from its predecessor
/// in the current view. Third, a member ignores a token unless its hop number is higher than any seen before.
///
/// For example, node 0 sends hop 7 to node 1, which forwards the token as hop 8. Node 1 does not ack, because the
/// token's return to node 0 proves that it arrived. If it does not return within 50 ms (a sixth of the timeout), node 0
/// asks node 1 to ack hop 7. The token itself is never resent: a link is a TCP connection that is never reopened, so a
/// copy could only wait behind the original. If no ack comes, the epoch ends, and the members bid again in the next one.
class TokenPassing {
public:
    /// @param view  the current view, which must outlive this object
    TokenPassing(Context& context, const View& view) : context_{context}, view_{view} {}

    /// @param outbound  the link to the successor, or nullopt if this node is the only member
    void begin(std::optional<LinkId> outbound);
    void end();

    void create();
    /// Returns false if the token is a duplicate, or belongs to another epoch.
    [[nodiscard]] bool accept(Token token);
    /// Sends the token to the successor. In a ring of one, the token is back when this returns.
    void forward();
    /// Marks the token as idle, until it is forwarded or stop_resting() is called.
    void rest() { is_resting_ = true; }
    void stop_resting() { is_resting_ = false; }

    void hop_acked(const HopAck& ack);
    /// Asks for the successor's ack when that is due. Returns false if the successor's ack is overdue.
    [[nodiscard]] bool ticked();
    /// Restarts the timeout after this process was paused.
    void forgive() { sent_at_ = context_.now.steady; }
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

    /// Accesses the token, which must be here.
    [[nodiscard]] Token* operator->() { return &*held_; }
    [[nodiscard]] const std::optional<Token>& held() const { return held_; }
    [[nodiscard]] bool is_resting() const { return is_resting_; }
    [[nodiscard]] bool is_solo() const { return view_.members.size() == 1; }
    [[nodiscard]] bool has_seen(Hop hop) const { return hop <= last_hop_; }
    [[nodiscard]] bool is_on_slow_hop() const;
    void check_invariants() const;

private:
    Context& context_;
    const View& view_;
    std::optional<LinkId> outbound_;
    Hop last_hop_;
    std::optional<Token> held_;
    bool is_resting_ = false;
    std::optional<Hop> sent_;  ///< the forwarded token's hop, until it is acked or the token returns
    Instant sent_at_;
    std::int64_t factor_ = 1;  ///< the TimeoutFactor of that hop
    Instant query_at_;
};

}  // namespace anel
