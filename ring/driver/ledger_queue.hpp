// Lets the main loop call the ledger without blocking on a disk or a server.
#pragma once

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <variant>

#include "common/base/log_limit.hpp"
#include "common/os/log.hpp"
#include "common/os/worker.hpp"
#include "ring/core/io.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

// Turns the core's actions into ledger calls, and their results into inputs for the core.

/// A request to call Ledger::sync.
struct SyncRounds {
    SegmentNumber segment;
    Round round;
    bool is_idle = false;
};
/// A request to call Ledger::check_contains.
struct CheckContains {
    Tip known;
};
/// A request to call Ledger::refresh and Ledger::has_foreign_text.
struct RefreshLedger {};
/// Queries a remote ledger for its last round, on behalf of another thread.
struct FindLastRound {
    std::shared_ptr<std::promise<Round>> found;
};
/// A request to the ledger: a core action, one of the types above, or a checkpoint.
using LedgerAction = std::variant<AskGrant, CatchUp, DecideRound, RotateSegment, ReadSegmentState, CheckFreeSpace,
                                  SyncRounds, CheckContains, RefreshLedger, FindLastRound, Snapshot>;

/// Returns true if the action may need several syncs or read a large part of the journal.
[[nodiscard]] bool is_slow_call(const auto& action) { return is_one_of<AskGrant, CatchUp, RotateSegment>(action); }

class LedgerCalls {
public:
    explicit LedgerCalls(Ledger& ledger) : ledger_{ledger} {}

    [[nodiscard]] ActionOutcome perform(LedgerAction action);

private:
    [[nodiscard]] ActionOutcome grant(const AskGrant& action);
    [[nodiscard]] ActionOutcome decide(DecideRound& action);
    Result<History> read(Round applied, Epoch epoch);
    /// Converts a recoverable error into a RoundRefused input for the core. Fatal errors are returned unchanged.
    [[nodiscard]] ActionOutcome refuse_round(std::string_view what, const Error& error);
    void log_refusal(std::string_view what, const Error& error);

    Ledger& ledger_;
    /// The last round that read() has returned. We track it here because the core may request more rounds before it has
    /// applied the previous ones, and must not receive them twice.
    Tip reported_;
    LogLimit refusal_log_;  ///< limits the warning rate, since every round fails while the disk is full
};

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
