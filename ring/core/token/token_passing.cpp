#include "ring/core/token/token_passing.hpp"

#include <utility>

#include "common/base/assert.hpp"

namespace anel {

void TokenPassing::begin(std::optional<LinkId> outbound) {
    outbound_ = outbound;
    last_hop_ = Hop{};
}

void TokenPassing::end() {
    held_.reset();
    sent_.reset();
    is_resting_ = false;
}

void TokenPassing::create() {
    ANEL_ASSERT(last_hop_ == Hop{});
    ANEL_ASSERT(view_.coordinator == context_.config.self);
    held_ = Token{view_.epoch, Hop{1}, std::nullopt, {}};
    last_hop_ = held_->hop;
}

bool TokenPassing::accept(Token token) {
    if (token.epoch != view_.epoch || !outbound_) return false;
    if (has_seen(token.hop) || held_) return false;
    last_hop_ = token.hop;
    held_ = std::move(token);
    sent_.reset();  // the token has come back, so our hop needs no ack
    return true;
}

void TokenPassing::forward() {
    is_resting_ = false;
    held_->hop = held_->hop.next();
    if (is_solo()) {
        last_hop_ = held_->hop;
        held_->closed.clear();
        return;
    }
    factor_ = context_.factor();
    if (auto& open = held_->open; open && !open->bids.empty()) {
        const auto carried = std::min<std::uint64_t>(open->timeout_factor, TimeoutFactor::times_max);
        factor_ = std::max(factor_, static_cast<std::int64_t>(carried));
        open->timeout_factor = static_cast<std::uint64_t>(factor_);
    }
    sent_ = held_->hop;
    sent_at_ = context_.now.steady;
    query_at_ = context_.after(&Timing::hop_query);
    context_.act(SendLink{*outbound_, *std::exchange(held_, std::nullopt)});
}

bool TokenPassing::is_on_slow_hop() const {
    return sent_ && context_.now.steady >= sent_at_ + context_.config.timing.wake_resend;
}

void TokenPassing::hop_acked(const HopAck& ack) {
    if (ack.epoch == view_.epoch && ack.hop == sent_) sent_.reset();
}

bool TokenPassing::ticked() {
    if (!sent_) return true;
    const auto now = context_.now.steady;
    if (now >= sent_at_ + context_.overdue_after(factor_)) return false;
    const auto timeout = context_.config.timing.token_timeout;
    if (now >= sent_at_ + timeout * factor_ / 2) context_.timeout_factor.keep(factor_, now, timeout);
    if (now < query_at_) return true;
    query_at_ = context_.after(&Timing::hop_query);
    context_.act(SendLink{*outbound_, HopQuery{view_.epoch, *sent_}});
    return true;
}

std::optional<Instant> TokenPassing::next_wakeup() const {
    if (!sent_) return std::nullopt;
    return std::min(query_at_, sent_at_ + context_.overdue_after(factor_));
}

void TokenPassing::check_invariants() const {
    // The token cannot be both held and in flight to the successor.
    ANEL_ASSERT(!held_ || !sent_);
    // A resting token is here, and carries no messages.
    ANEL_ASSERT(!is_resting_ || (held_ && (!held_->open || held_->open->bids.empty())));
}

}  // namespace anel
