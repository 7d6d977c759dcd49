#include "ring/driver/ledger_queue.hpp"

#include "common/base/try.hpp"
#include "common/os/clock.hpp"
#include "common/os/log.hpp"

namespace anel {
namespace {

/// Whether the error means that the call had no effect and this node must stop deciding rounds in its epoch.
bool ends_epoch(const Error& error) {
    return error.code == ErrorCode::epoch_must_end || error.code == ErrorCode::cancelled;
}

}  // namespace

ActionOutcome LedgerCalls::perform(LedgerAction action) {
    return std::visit(Overloaded{
                          [&](AskGrant& ask) { return grant(ask); },
                          [&](DecideRound& round) { return decide(round); },
                          [&](CatchUp& catch_up) -> ActionOutcome {
                              auto history = ANEL_TRY(read(catch_up.applied, catch_up.epoch));
                              return CaughtUp{std::move(history)};
                          },
                          [&](RotateSegment& rotate) -> ActionOutcome {
                              const auto rotated = ledger_.rotate(rotate.current, rotate.last, rotate.new_output);
                              if (!rotated) return refuse_round("cannot create a new journal segment", rotated.error());
                              return Rotated{*rotated};
                          },
                          [&](ReadSegmentState& poll) -> ActionOutcome {
                              const auto state = ANEL_TRY(poll.may_be_stale ? ledger_.last_known_state(poll.segment)
                                                                            : ledger_.segment_state(poll.segment));
                              return SegmentStateRead{poll.segment, state};
                          },
                          [&](CheckFreeSpace& check) -> ActionOutcome {
                              return ledger_.has_free_space(check.bytes) ? std::optional<Input>{FreeSpaceFound{}}
                                                                         : std::nullopt;
                          },
                          [&](SyncRounds& sync) -> ActionOutcome {
                              ledger_.sync(sync.segment, sync.round, sync.is_idle);
                              return std::nullopt;
                          },
                          [&](CheckContains& check) -> ActionOutcome {
                              ANEL_TRY(ledger_.check_contains(check.known));
                              if (reported_.round > check.known.round) ANEL_TRY(ledger_.check_contains(reported_));
                              return std::nullopt;
                          },
                          [&](RefreshLedger&) -> ActionOutcome {
                              ANEL_TRY(ledger_.refresh());
                              if (!ANEL_TRY(ledger_.has_foreign_text())) return std::nullopt;
                              return ForeignTextFound{};
                          },
                          [&](FindLastRound& find) -> ActionOutcome {
                              const auto state = ANEL_TRY(ledger_.segment_state({}));
                              find.found->set_value(state.decided);
                              return std::nullopt;
                          },
                          [&](Snapshot& snapshot) -> ActionOutcome {
                              ledger_.checkpoint(std::move(snapshot));
                              return std::nullopt;
                          },
                      },
                      action);
}

ActionOutcome LedgerCalls::grant(const AskGrant& action) {
    const auto granted = ledger_.grant(action.highest_named);
    if (granted) {
        auto history = ANEL_TRY(read(action.applied, granted->epoch));
        return Granted{*granted, std::move(history)};
    }
    const auto& why = granted.error();
    const bool disk_full = why.code == ErrorCode::disk_full;
    if (!disk_full && why.code != ErrorCode::newer_epoch && !ends_epoch(why)) return std::unexpected{why};
    // A hint indicates that the operator needs to act.
    if (disk_full || !why.hint.text.empty()) log_refusal("cannot start a new epoch", why);
    return GrantRefused{ANEL_TRY(ledger_.read_until(action.applied, {})).tip.epoch, disk_full};
}

Result<History> LedgerCalls::read(Round applied, Epoch epoch) {
    auto history = ANEL_TRY(ledger_.read_until(std::max(applied, reported_.round), epoch));
    reported_ = history.tip;
    return history;
}

ActionOutcome LedgerCalls::decide(DecideRound& action) {
    const auto done = ledger_.commit(action.segment, std::move(action.record));
    if (done) return RoundWritten{ledger_.committed_hash()};
    // NOLINTNEXTLINE(bugprone-use-after-move): nothing was written, so the record is unchanged
    if (done.error().code == ErrorCode::output_full) return OutputFull{std::move(action.record)};
    return refuse_round("cannot write a round", done.error());
}

ActionOutcome LedgerCalls::refuse_round(std::string_view what, const Error& error) {
    if (ends_epoch(error)) return RoundRefused{DecideRefusal::epoch_must_end};
    if (error.code != ErrorCode::disk_full) return std::unexpected{error};
    log_refusal(what, error);
    return RoundRefused{DecideRefusal::disk_full};
}

void LedgerCalls::log_refusal(std::string_view what, const Error& error) {
    if (refusal_log_.may_log(steady_now())) log_warning("{}: {}", what, error.message());
}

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
