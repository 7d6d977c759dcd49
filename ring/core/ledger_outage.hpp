// The rules for a remote ledger that is not responding.
#pragma once

#include "ring/core/clients/clients.hpp"
#include "ring/core/context.hpp"

namespace anel {

/// An outage begins when one of our ledger calls is overdue, or when a member that we are waiting for reports that its
/// call is. It ends when the ledger answers. A shared folder has no outages.
///
/// For example, the NATS servers lose their leader while node 0 is appending a round:
/// 1. After `no_ring_after`, node 0 refuses new requests with `ledger_away`, and keeps those that it has accepted. Its
///    answers to wakes tell the other members to do the same (reported).
/// 2. At first, the nodes still count as ready, because the servers may only be slow. After `ledger_timeout`, they do
///    not (may_be_slow).
/// 3. When the ledger answers, the nodes accept requests again. If a view change was waiting for the ledger, it gets
///    more time before its nodes count as having no ring (excuses_view_change).
class LedgerOutage {
public:
    LedgerOutage(const Context& context, Clients& clients) : context_{context}, clients_{clients} {}

    /// Call this before the node handles an input, so that a request is not refused for an outage that has ended.
    void input_arrived(const Input& input) {
        if (is_ledger_answer(input)) began_.reset();
        if (!refuses_clients()) return;
        excused_until_ = now() + context_.ledger_wait.scaled(context_.config.timing.no_ring_after);
        if (!is_ongoing()) clients_.accept_all();
    }
    /// Call this after the node has handled an input.
    void input_handled() {
        if (is_ongoing() && !began_) began_ = now();
    }
    /// Another member has told us that it is waiting for the ledger.
    void reported() { reported_until_ = context_.after(&Timing::token_timeout); }
    void round_became_durable() {
        reported_until_ = {};
        began_.reset();
    }

    [[nodiscard]] bool is_ongoing() const { return context_.ledger_is_away() || now() < reported_until_; }
    [[nodiscard]] bool refuses_clients() const { return clients_.refusing_with() == RejectCode::ledger_away; }
    [[nodiscard]] bool may_be_slow() const { return refuses_clients() && now() < slow_until(); }
    [[nodiscard]] bool excuses_view_change() const { return is_ongoing() || now() < excused_until_; }

    /// Returns when an outage would begin, unless the ledger answers first.
    [[nodiscard]] std::optional<Instant> begins_at() const {
        return refuses_clients() ? std::nullopt : context_.ledger_is_away_at();
    }
    /// Returns when a report expires, or when the ledger stops counting as merely slow.
    [[nodiscard]] std::optional<Instant> next_wakeup() const {
        std::optional<Instant> soonest;
        if (now() < reported_until_) soonest = reported_until_;
        if (may_be_slow()) sooner(soonest, slow_until());
        return soonest;
    }

private:
    [[nodiscard]] Instant now() const { return context_.now.steady; }
    [[nodiscard]] Instant slow_until() const {
        return began_.value_or(now()) + context_.ledger_wait.scaled(context_.config.timing.ledger_timeout);
    }

    const Context& context_;
    Clients& clients_;
    std::optional<Instant> began_;  ///< when we first noticed the outage since the ledger last made progress
    Instant reported_until_;        ///< we believe another member's report until this time
    Instant excused_until_;
};

}  // namespace anel
