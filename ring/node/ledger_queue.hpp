// The main loop's way to call the ledger without waiting for a disk or a server.
#pragma once

#include <deque>
#include <functional>

#include "ring/node/ledger_calls.hpp"
#include "ring/os/env.hpp"

namespace anel {

/// Makes the calls one at a time, and answers them in order. A call that may block runs on the queue's thread. After a
/// call has failed there, no other one is made.
class LedgerQueue {
public:
    /// Receives an answer or an error. It is called on other threads than the main loop's.
    using Deliver = std::function<void(Result<Input>)>;
    LedgerQueue(Ledger& ledger, Deliver deliver);
    ~LedgerQueue();  ///< stops the ledger, and drops the calls that have not begun

    /// Only the main loop may use this. @return the outcome if the call was made at once. Otherwise it is delivered
    [[nodiscard]] LedgerCalls::Outcome call(LedgerAction action);
    /// The main loop is about to give this delivered input to the core. Until then, no later answer may overtake it.
    void taken(const Input& input) { unanswered_ -= is_ledger_answer(input) ? 1 : 0; }
    /// Queues a call that has no outcome for the core. Any thread may use this, if the ledger's may_block() is always true.
    void submit(LedgerAction action);

private:
    [[nodiscard]] bool is_idle();
    void run();

    Ledger& ledger_;
    LedgerCalls calls_;
    Deliver deliver_;
    int unanswered_ = 0;  ///< queued calls whose answers the main loop has not taken
    Mutex mutex_;         ///< guards the next three
    std::deque<LedgerAction> queue_;
    bool is_calling_ = false;
    bool stop_ = false;
    Condition changed_;
    Thread thread_;  ///< last, because it uses the other members
};

}  // namespace anel
