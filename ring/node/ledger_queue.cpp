#include "ring/node/ledger_queue.hpp"

namespace anel {

LedgerQueue::LedgerQueue(Ledger& ledger, Deliver deliver)
    : ledger_{ledger}, calls_{ledger}, deliver_{std::move(deliver)}, thread_{[this] { run(); }} {}

LedgerQueue::~LedgerQueue() {
    {
        const std::lock_guard lock{mutex_};
        stop_ = true;
    }
    changed_.notify_all();
    ledger_.stop();
    thread_.join();
}

LedgerCalls::Outcome LedgerQueue::call(LedgerAction action) {
    const bool is_slow = is_slow_call(action) || is_one_of<CheckContains>(action);
    if (!is_slow && is_idle() && !ledger_.may_block()) return calls_.perform(std::move(action));
    if (is_one_of<RefreshLedger>(action) && !is_idle()) return std::nullopt;  // avoid a backlog of refreshes
    if (asks_ledger(action)) ++unanswered_;
    submit(std::move(action));
    return std::nullopt;
}

bool LedgerQueue::is_idle() {
    const std::lock_guard lock{mutex_};
    return unanswered_ == 0 && queue_.empty() && !is_calling_;
}

void LedgerQueue::submit(LedgerAction action) {
    {
        const std::lock_guard lock{mutex_};
        queue_.push_back(std::move(action));
    }
    changed_.notify_all();
}

void LedgerQueue::run() {
    while (true) {
        std::unique_lock lock{mutex_};
        changed_.wait(lock, [this] { return stop_ || !queue_.empty(); });
        if (stop_) return;
        auto action = std::move(queue_.front());
        queue_.pop_front();
        is_calling_ = true;
        lock.unlock();
        auto outcome = calls_.perform(std::move(action));
        // After an error, leave `is_calling_` set so that no further calls run.
        if (!outcome) return deliver_(tl::unexpected{std::move(outcome.error())});
        // Mark the queue idle before delivering the result, so that the next call can run immediately.
        lock.lock();
        is_calling_ = false;
        lock.unlock();
        if (*outcome) deliver_(std::move(**outcome));
    }
}

}  // namespace anel
