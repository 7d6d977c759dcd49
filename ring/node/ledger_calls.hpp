// Turns the core's actions into calls of the ledger, and their results into inputs for the core.
#pragma once

#include <condition_variable>
#include <deque>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <thread>
#include <variant>

#include "ring/core/io.hpp"
#include "ring/core/ledger.hpp"
#include "ring/node/observer.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

/// Ledger::sync.
struct SyncRounds {
    SegmentNumber segment;
    Round round;
    bool is_idle = false;
};
/// Ledger::check_contains.
struct CheckContains {
    Tip known;
};
/// Asks a remote ledger for its last round, for a thread that is not the loop.
struct FindLastRound {
    std::shared_ptr<std::promise<Round>> found;
};
/// What the ledger is asked for: an action of the core, one of the above, or a checkpoint.
using LedgerAction = std::variant<AskGrant, CatchUp, DecideRound, RotateSegment, ReadSegmentState, CheckFreeSpace,
                                  SyncRounds, CheckContains, FindLastRound, Snapshot>;

class LedgerCalls {
public:
    explicit LedgerCalls(Ledger& ledger) : ledger_{ledger} {}

    /// None: this action has no outcome. An error ends the node.
    using Outcome = Result<std::optional<Input>>;
    [[nodiscard]] Outcome perform(LedgerAction action);

private:
    [[nodiscard]] Outcome grant(const AskGrant& action);
    [[nodiscard]] Outcome decide(DecideRound& action);
    /// Tells the core why a round or a new segment was refused, if it can continue after this error.
    [[nodiscard]] Outcome refuse_round(std::string_view what, const Error& error);
    void log_refusal(std::string_view what, const Error& error);

    Ledger& ledger_;
    LogLimit refusal_log_;  ///< limits the log: on a full disk every round would add a line, perhaps to the same disk
};

/// Makes the calls on a thread of its own, for a ledger that may take seconds. The loop keeps running. The answers
/// come in the order of the questions.
class LedgerThread {
public:
    LedgerThread(Ledger& ledger, Mailbox<Result<Input>>& answers);
    ~LedgerThread();  ///< stops the ledger; questions that it has not answered are dropped

    void ask(LedgerAction action);

private:
    void run(const std::stop_token& stop);

    Ledger& ledger_;
    LedgerCalls calls_;
    Mailbox<Result<Input>>& answers_;
    std::mutex mutex_;
    std::condition_variable_any asked_;
    std::deque<LedgerAction> questions_;
    std::jthread thread_;  ///< last, because it uses the other members
};

}  // namespace anel
