#include "ring/driver/ledger_queue.hpp"

namespace anel {

LedgerQueue::LedgerQueue(Ledger& ledger, Deliver deliver)
    : ledger_{ledger}, calls_{ledger}, deliver_{std::move(deliver)} {}

LedgerQueue::~LedgerQueue() {
    worker_.stop();
    ledger_.stop();  // interrupts the call in progress
}

ActionOutcome LedgerQueue::call(LedgerAction action) {
    const bool is_slow = is_slow_call(action) || is_one_of<CheckContains>(action);
    if (!is_slow && is_idle() && !ledger_.may_block()) return calls_.perform(std::move(action));
    if (is_one_of<RefreshLedger>(action) && !is_idle()) return std::nullopt;  // avoid a backlog of refreshes
    if (asks_ledger(action)) ++unanswered_;
    submit(std::move(action));
    return std::nullopt;
}

void LedgerQueue::submit(LedgerAction action) {
    ++unfinished_;
    worker_.submit([this, action = std::move(action)]() mutable { run(std::move(action)); });
}

void LedgerQueue::run(LedgerAction action) {
    auto outcome = calls_.perform(std::move(action));
    if (!outcome) {
        worker_.stop();  // the queue never becomes idle again, so no call runs on the main loop either
        return deliver_(std::unexpected{std::move(outcome.error())});
    }
    --unfinished_;  // before delivering the result, so that the next call can run immediately
    if (*outcome) deliver_(std::move(**outcome));
}

}  // namespace anel
