#include "ring/driver/driver.hpp"

#include <algorithm>

#include "common/base/try.hpp"

namespace anel {

Instant Driver::next_wakeup() const {
    return std::min(node_.next_wakeup().value_or(check_folder_at_), check_folder_at_);
}

Result<void> Driver::begin_cycle(Instant now, bool has_answers) {
    // Check the folder first, because it may have been replaced while this process was frozen.
    if (check_folder_at_ <= now) {
        check_folder_at_ = now + std::chrono::seconds{1};
        ANEL_TRY(check_folder());
        ANEL_TRY(take_inputs());
    }
    return has_answers ? take_answers() : Result<void>{};
}

Result<void> Driver::step(Input input) {
    inputs_.push_back(std::move(input));
    return take_inputs();
}

Result<void> Driver::take_inputs() {
    while (true) {
        while (performed_ < actions_.size()) ANEL_TRY(perform(actions_[performed_++]));
        actions_.clear();
        performed_ = 0;
        if (inputs_.empty()) return {};
        if (auto* granted = std::get_if<Granted>(&inputs_.front())) ANEL_TRY(complete(granted->history));
        if (auto* caught_up = std::get_if<CaughtUp>(&inputs_.front())) ANEL_TRY(complete(caught_up->history));
        actions_ = host_.step_core(inputs_.front());
        inputs_.pop_front();
    }
}

/// This is the one read for which the loop waits. The core must not take a step between losing its keys and getting the
/// new ones, and indexing them takes longer than reading them.
Result<void> Driver::complete(History& history) {
    if (!history.read_snapshot || history.snapshot_round <= node_.status().tip.round) return {};
    host_.drop_keys();
    history.snapshot = ANEL_TRY(history.read_snapshot());
    return {};
}

Result<void> Driver::end_cycle(Instant now) {
    // Timers come last, because the inputs of this cycle may have cancelled them.
    if (const auto wakeup = node_.next_wakeup(); wakeup && *wakeup <= now) ANEL_TRY(step(Ticked{}));
    if (!unsynced_) return {};
    // We have nothing else to do, so a quick sync may run on this thread. Its acks then go out at once, and the core may
    // write another round.
    unsynced_->is_idle = node_.may_sync_in_loop();
    ANEL_TRY(start_sync());
    ANEL_TRY(take_answers());
    return start_sync();
}

void Driver::leave_now() {
    has_left_ = true;
    static_cast<void>(step(LeaveForced{}));  // it can no longer fail
}

Result<void> Driver::perform(Action& action) {
    // Put off a sync only while more rounds can join it. It should run while the token circulates, and the acks that
    // depend on it must not wait for a slow call.
    if (is_one_of<SendLink, Stop>(action) || is_slow_call(action)) ANEL_TRY(start_sync());
    ANEL_TRY(queue(host_.perform(action)));
    // A node performs one of these two actions before it joins any epoch.
    if (is_one_of<AskGrant, CatchUp>(action)) ANEL_TRY(check_history());
    return perform_on_ledger(action);
}

Result<void> Driver::perform_on_ledger(Action& action) {
    return std::visit(Overloaded{
                          [&](MakeDurable& written) {
                              unsynced_ = SyncRounds{written.segment, written.round};
                              return Result<void>{};
                          },
                          [&](WriteCheckpoint&) { return ask_ledger(node_.snapshot()); },
                          [&](std::convertible_to<LedgerAction> auto& call) { return ask_ledger(std::move(call)); },
                          [](auto&) { return Result<void>{}; },  // the host has performed it
                      },
                      action);
}

/// Also lets the ledger move on to files that other nodes have created.
Result<void> Driver::check_folder() {
    if (has_left_) return {};
    ANEL_TRY(host_.check_folder());
    return ask_ledger(RefreshLedger{});
}

/// Keeps promise S7: a node must not carry on with a ledger that has lost rounds which the node has applied. For
/// example, an operator may restore last night's backup while the node is frozen, as a new folder or over the old files.
Result<void> Driver::check_history() {
    ANEL_TRY(check_folder());
    return ask_ledger(CheckContains{node_.status().tip});
}

/// BecameDurable arrives among the ledger's answers when the sync has completed.
Result<void> Driver::start_sync() {
    const auto sync = std::exchange(unsynced_, std::nullopt);
    return sync ? ask_ledger(*sync) : Result<void>{};
}

Result<void> Driver::ask_ledger(LedgerAction action) {
    return has_left_ ? Result<void>{} : queue(ledger_.call(std::move(action)));
}

Result<void> Driver::take_answers() {
    for (auto& answer : answers_.take()) {
        if (has_left_) break;
        auto input = ANEL_TRY(std::move(answer));
        ledger_.taken(input);
        ANEL_TRY(step(std::move(input)));
    }
    return {};
}

/// An outcome waits until all the actions of the current step have been performed.
Result<void> Driver::queue(ActionOutcome&& outcome) {
    if (!outcome) return has_left_ ? Result<void>{} : forward_error(outcome);
    if (*outcome) inputs_.push_back(std::move(**outcome));
    return {};
}

}  // namespace anel
