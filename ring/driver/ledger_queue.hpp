// Lets the main loop call the ledger without blocking on a disk or a server.
#pragma once

#include <atomic>
#include <functional>

#include "common/os/worker.hpp"
#include "ring/driver/ledger_calls.hpp"

namespace anel {

/// Runs calls one at a time and delivers their results in order. Calls that may block run on the queue's thread. If one
/// of those fails, no further calls are made.
class LedgerQueue {
public:
    /// Receives a result or an error. It is called from background threads.
    using Deliver = std::function<void(Result<Input>)>;
    LedgerQueue(Ledger& ledger, Deliver deliver);
    ~LedgerQueue();  ///< stops the ledger and drops the queued calls

    /// Returns the result if the call ran immediately, and otherwise delivers it later. Call only from the main loop.
    [[nodiscard]] ActionOutcome call(LedgerAction action);
    /// Call this just before passing a delivered result to the core. Until then, new calls are queued so that results
    /// stay in order.
    void taken(const Input& input) { unanswered_ -= is_ledger_answer(input) ? 1 : 0; }
    /// Queues a call that has no result for the core. Thread-safe if the ledger's may_block() is always true.
    void submit(LedgerAction action);

private:
    [[nodiscard]] bool is_idle() const { return unanswered_ == 0 && unfinished_ == 0; }
    void run(LedgerAction action);

    Ledger& ledger_;
    LedgerCalls calls_;
    Deliver deliver_;
    int unanswered_ = 0;               ///< queued calls whose results the main loop has not consumed
    std::atomic<int> unfinished_ = 0;  ///< queued calls that have not succeeded yet
    Worker worker_{"anel-ledger"};
};

}  // namespace anel
