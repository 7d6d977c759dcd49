#include "ring/core/token/waking.hpp"

#include <algorithm>
#include <utility>

namespace anel {

void TokenWait::begin() {
    end();
    presumed_holder_ = view_.coordinator;
    last_heard_at_ = context_.now.steady;
}

void TokenWait::end() {
    will_return_ = probing_ = owes_reply_ = false;
    voted_at_.reset();
    pinged_at_.reset();
    since_.reset();
    wake_at_.reset();
}

void TokenWait::wait_if_needed() {
    if (since_ || !needs_token()) return;
    since_ = context_.now.steady;
    factor_ = context_.factor();
    last_heard_at_ = std::exchange(pinged_at_, std::nullopt).value_or(*since_);
    if (will_return_) {
        // The token is circulating and should return on its own. Only send a wake if it is late.
        wake_at_ = turn_after(&Timing::wake_delay) - (*since_ - last_heard_at_);
        return;
    }
    wake_at_ = turn_after(&Timing::wake_resend);
    if (presumed_holder_ != context_.config.self) wake(presumed_holder_, false);
}

void TokenWait::probe() {
    probing_ = true;
    wait_if_needed();
}

void TokenWait::heard() {
    last_heard_at_ = context_.now.steady;
    pinged_at_.reset();
}

bool TokenWait::wake_acked(const WakeAck& ack) {
    if (ack.relayed && !since_) return false;
    heard();
    probing_ = false;
    if (wake_at_) wake_at_ = turn_after(&Timing::wake_delay);
    if (std::exchange(owes_reply_, false) && !ack.relayed) {
        for (const auto& member : view_.members) {
            if (member.id != context_.config.self) context_.send(member.id, WakeAck{ack.epoch, ack.ledger_away, true});
        }
    }
    return true;
}

void TokenWait::other_member_waits() {
    if (wake_at_) wake_at_ = std::max(*wake_at_, turn_after(&Timing::wake_resend));
}

Instant TokenWait::turn_after(Duration Timing::* time) const {
    const auto position = view_.find(context_.config.self) - view_.members.data();
    return context_.after(time) + context_.adapted(&Timing::wake_resend) * position / std::ssize(view_.members);
}

void TokenWait::served() {
    // This node may not have written to the remote ledger yet, so estimate the ledger's latency from how long we waited
    // for the token, or for the result of a round in which we voted.
    auto began = std::exchange(voted_at_, std::nullopt);
    sooner(began, since_);
    if (began && context_.config.remote_ledger)
        context_.ledger_wait.step_took(context_.now.steady - *began, context_.now.steady);
    heard();
    wake_at_.reset();
    since_.reset();
    probing_ = owes_reply_ = false;
}

bool TokenWait::ticked(bool is_on_slow_hop) {
    const auto now = context_.now.steady;
    if (!needs_token()) since_.reset();
    if (const auto due = ping_due(); due && now >= *due) {
        if (pinged_at_) {
            probe();
        } else {
            context_.send(presumed_holder_, Wake::ping(view_.epoch));
            pinged_at_ = now;
        }
    }
    if (!since_) return true;
    if (now >= last_heard_at_ + context_.overdue_after(factor_)) return false;
    if (!wake_at_ || now < *wake_at_) return true;
    wake_at_ = turn_after(&Timing::wake_resend);
    if (is_on_slow_hop) {
        heard();
    } else {
        owes_reply_ = true;
        for (const auto& member : view_.members) {
            if (member.id != context_.config.self) wake(member.id, true);
        }
    }
    return true;
}

void TokenWait::wake(NodeId member, bool is_retry) {
    Wake message{view_.epoch, {}, {}};
    if (view_.mode == Mode::fast) clients_.add_copies(message);  // see shortcuts/direct_bids.hpp
    if (is_retry) message.all = false;  // the holder's reply may have been lost, so ask it to send the token this time
    context_.send(member, std::move(message));
}

std::optional<Instant> TokenWait::ping_due() const {
    if (since_ || last_heard_at_ >= in_use_until_) return std::nullopt;
    if (presumed_holder_ != view_.predecessor(context_.config.self).id) return std::nullopt;
    if (pinged_at_) return *pinged_at_ + context_.adapted(&Timing::wake_delay);
    return last_heard_at_ + context_.adapted(&Timing::ping_holder);
}

bool TokenWait::token_is_alive() const {
    return context_.now.steady < last_heard_at_ + context_.config.timing.token_timeout;
}

std::optional<Instant> TokenWait::next_wakeup() const {
    if (!since_) return ping_due();
    std::optional<Instant> soonest = last_heard_at_ + context_.overdue_after(factor_);
    sooner(soonest, wake_at_);
    return soonest;
}

}  // namespace anel
