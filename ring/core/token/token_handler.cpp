#include "ring/core/token/token_handler.hpp"

#include <utility>

namespace anel {

void TokenHandler::begin(const View& view, std::optional<LinkId> outbound) {
    end();
    view_ = view;
    context_.view_began_at = context_.now.steady;
    context_.before_view_us = context_.tip.wall_us;
    token_.begin(outbound);
    rounds_.writer().begin(view.segment);
    wait_.begin();
    if (view.mode == Mode::fast) mode_ = &fast_;
    else mode_ = &strict_;
    mode_->reset();
}

void TokenHandler::end() {
    overdue_at_.reset();
    token_.end();
    rounds_.end();
    wait_.end();
    mode_->reset();
}

void TokenHandler::start() {
    token_.create();
    mode_->open_round();  // even without any work, so that every member sees that the ring is working
}

void TokenHandler::token_arrived(Token token) {
    if (token_.accept(std::move(token))) mode_->token_arrived();
}

void TokenHandler::round_written(std::uint64_t hash) {
    if (auto finished = rounds_.written(hash)) mode_->round_finished(std::move(*finished));
}

void TokenHandler::round_refused(DecideRefusal why) {
    if (auto finished = rounds_.refused(why)) mode_->round_finished(std::move(*finished));
}

void TokenHandler::act_on_work() {
    if (suspicion()) return;  // the epoch is over
    if (holds()) mode_->advance();
    else wait_.wait_if_needed();
}

/// The sender of a slow hop answers for the token as a holder does, so the timeout applies to a hop and not to a lap.
void TokenHandler::wake_arrived(NodeId from, const Wake& wake) {
    if (!wake.is_ping()) {
        mode_->wake_arrived(from, wake);
        if (wake.all) return;  // the result will be the answer
        wait_.other_member_waits();
    }
    if ((!holds() && !token_.is_on_slow_hop()) || context_.ledger_hangs()) return;
    context_.send(from, WakeAck{view_.epoch, context_.ledger_is_away()});
}

void TokenHandler::probe() {
    if (!holds()) wait_.probe();
}

void TokenHandler::found_sealed() {
    if (holds()) rounds_.end_epoch();
    else probe();
}

void TokenHandler::ticked() {
    if (holds()) return;  // act_on_work() handles the holder's deadlines
    if (!token_.ticked()) overdue_at_ = view_.successor(context_.config.self).id;
    else if (!wait_.ticked(token_.is_on_slow_hop())) overdue_at_ = context_.config.self;
}

void TokenHandler::forgive() {
    wait_.forgive();
    token_.forgive();
}

std::optional<Suspicion> TokenHandler::suspicion() const {
    if (rounds_.epoch_must_end()) return Suspicion{SuspectReason::epoch_must_end, context_.config.self};
    if (overdue_at_) return Suspicion{SuspectReason::token_overdue, *overdue_at_};
    return std::nullopt;
}

std::optional<Instant> TokenHandler::next_wakeup() const {
    if (holds()) return mode_->next_wakeup();
    auto soonest = token_.next_wakeup();
    sooner(soonest, wait_.next_wakeup());
    return soonest;
}

void TokenHandler::check_invariants() const {
    token_.check_invariants();
    fast_.check_invariants();
}

}  // namespace anel
