// Turns the core's actions into ledger calls, and their results into inputs for the core.
#pragma once

#include <future>
#include <memory>
#include <optional>
#include <variant>

#include "common/os/log_limit.hpp"
#include "ring/core/io.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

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

}  // namespace anel
