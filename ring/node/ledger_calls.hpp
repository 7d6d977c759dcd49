// Turns the core's actions into calls of the ledger, and their results into inputs for the core.
#pragma once

#include <future>
#include <memory>
#include <optional>
#include <variant>

#include "ring/core/io.hpp"
#include "ring/core/ledger.hpp"
#include "ring/node/observer.hpp"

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
/// Ledger::refresh.
struct RefreshLedger {};
/// Asks a remote ledger for its last round, for a thread that is not the loop.
struct FindLastRound {
    std::shared_ptr<std::promise<Round>> found;
};
/// What the ledger is asked for: an action of the core, one of the above, or a checkpoint.
using LedgerAction = std::variant<AskGrant, CatchUp, DecideRound, RotateSegment, ReadSegmentState, CheckFreeSpace,
                                  SyncRounds, CheckContains, RefreshLedger, FindLastRound, Snapshot>;

class LedgerCalls {
public:
    explicit LedgerCalls(Ledger& ledger) : ledger_{ledger} {}

    /// None: this action has no outcome. An error ends the node.
    using Outcome = Result<std::optional<Input>>;
    [[nodiscard]] Outcome perform(LedgerAction action);

private:
    [[nodiscard]] Outcome grant(const AskGrant& action);
    [[nodiscard]] Outcome decide(DecideRound& action);
    [[nodiscard]] Result<History> read(Round applied, Epoch epoch);
    /// Tells the core why a round or a new segment was refused, if it can continue after this error.
    [[nodiscard]] Outcome refuse_round(std::string_view what, const Error& error);
    void log_refusal(std::string_view what, const Error& error);

    Ledger& ledger_;
    /// The end of the last history that was read for the core. The core may have applied it after it made the next call.
    Tip reported_;
    LogLimit refusal_log_;  ///< limits the log: on a full disk every round would add a line, perhaps to the same disk
};

}  // namespace anel
