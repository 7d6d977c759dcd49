#include "ring/daemon/ledger_calls.hpp"

#include <spdlog/spdlog.h>

#include "common/try.hpp"
#include "ring/daemon/clock.hpp"

namespace anel {

Result<std::optional<Input>> LedgerCalls::perform(LedgerAction action) {
    return std::visit([this](auto& one) { return call(one); }, action);
}

void LedgerCalls::log_no_room(std::string_view what, const Error& error) {
    if (says_no_room_.may_say(steady_now())) spdlog::warn("{}: {}", what, error.text);
}

Result<std::optional<Input>> LedgerCalls::refuse_grant(Round applied, bool disk_full) {
    const auto history = ANEL_TRY(ledger_.read(applied));
    return GrantRefused{history.tip.epoch, disk_full};
}

Result<std::optional<Input>> LedgerCalls::call(const AskGrant& action) {
    const auto grant = ledger_.grant(action.highest_named);
    if (!grant) {
        switch (grant.error().code) {
            case ErrorCode::disk_full:
                log_no_room("no epoch can be granted", grant.error());
                return refuse_grant(action.applied, true);
            case ErrorCode::newer_epoch:
            case ErrorCode::fenced: return refuse_grant(action.applied, false);
            default: return tl::unexpected{grant.error()};
        }
    }
    auto history = ANEL_TRY(ledger_.read(action.applied));
    return Granted{*grant, std::move(history)};
}

Result<std::optional<Input>> LedgerCalls::call(const CatchUp& action) {
    auto history = ANEL_TRY(ledger_.read(action.applied));
    return CaughtUp{std::move(history)};
}

Result<std::optional<Input>> LedgerCalls::call(DecideRound& action) {
    const auto done = ledger_.commit(action.segment, std::move(action.record));
    if (done) return RoundWritten{};
    switch (done.error().code) {
        case ErrorCode::fenced: return RoundRefused{DecideRefusal::fenced};
        case ErrorCode::disk_full:
            log_no_room("a round was refused", done.error());
            return RoundRefused{DecideRefusal::disk_full};
        // NOLINTNEXTLINE(bugprone-use-after-move): nothing was written, so it is as it was
        case ErrorCode::output_full: return OutputFull{std::move(action.record)};
        default: return tl::unexpected{done.error()};
    }
}

Result<std::optional<Input>> LedgerCalls::call(const RotateSegment& action) {
    const auto rotated = ledger_.rotate(action.current, action.last, action.new_output);
    if (rotated) return Rotated{*rotated};
    switch (rotated.error().code) {
        case ErrorCode::fenced: return RoundRefused{DecideRefusal::fenced};
        case ErrorCode::disk_full:
            log_no_room("no new segment can be made", rotated.error());
            return RoundRefused{DecideRefusal::disk_full};
        default: return tl::unexpected{rotated.error()};
    }
}

Result<std::optional<Input>> LedgerCalls::call(const ReadSegmentState& action) {
    const auto state = ANEL_TRY(ledger_.segment_state(action.segment));
    return SegmentStateRead{action.segment, state};
}

Result<std::optional<Input>> LedgerCalls::call(const LookForRoom& action) {
    return ledger_.has_room(action.bytes) ? std::optional<Input>{RoomFound{}} : std::nullopt;
}

Result<std::optional<Input>> LedgerCalls::call(const SyncRounds& action) {
    ledger_.sync(action.segment, action.round, action.is_idle);
    return std::nullopt;
}

Result<std::optional<Input>> LedgerCalls::call(Snapshot& snapshot) {
    ledger_.checkpoint(std::move(snapshot));
    return std::nullopt;
}

LedgerThread::LedgerThread(Ledger& ledger, Mailbox<Result<Input>>& answers)
    : ledger_{ledger}, calls_{ledger}, answers_{answers}, thread_{[this] { run(); }} {}

LedgerThread::~LedgerThread() {
    {
        const std::lock_guard lock{mutex_};
        stop_ = true;
    }
    asked_.notify_one();
    ledger_.stop();
    thread_.join();
}

void LedgerThread::ask(LedgerAction action) {
    {
        const std::lock_guard lock{mutex_};
        questions_.push_back(std::move(action));
    }
    asked_.notify_one();
}

void LedgerThread::run() {
    std::unique_lock lock{mutex_};
    while (true) {
        asked_.wait(lock, [this] { return stop_ || !questions_.empty(); });
        if (stop_) return;
        auto question = std::move(questions_.front());
        questions_.pop_front();
        lock.unlock();
        auto answer = calls_.perform(std::move(question));
        if (!answer) answers_.put(tl::unexpected{std::move(answer.error())});
        else if (*answer) answers_.put(std::move(**answer));
        lock.lock();
    }
}

}  // namespace anel
