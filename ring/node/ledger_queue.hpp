// Lets the main loop call the ledger without blocking on a disk or a server.
#pragma once

#include <deque>
#include <functional>

#include "ring/node/ledger_calls.hpp"
#include "ring/os/env.hpp"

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
    [[nodiscard]] LedgerCalls::Outcome call(LedgerAction action);
    /// Call this just before passing a delivered result to the core. Until then, new calls are queued so that results
    /// stay in order.
    void taken(const Input& input) { unanswered_ -= is_ledger_answer(input) ? 1 : 0; }
    /// Queues a call that has no result for the core. Thread-safe if the ledger's may_block() is always true.
    void submit(LedgerAction action);

private:
    [[nodiscard]] bool is_idle();
    void run();

    Ledger& ledger_;
    LedgerCalls calls_;
    Deliver deliver_;
    int unanswered_ = 0;  ///< queued calls whose results the main loop has not consumed
    Mutex mutex_;         ///< guards the next three members
    std::deque<LedgerAction> queue_;
    bool is_calling_ = false;
    bool stop_ = false;
    Condition changed_;
    Thread thread_;  ///< declared last because it uses the other members
};

}  // namespace anel
