// Whether the log is still the one that this node has read. Its servers may have been put back to a snapshot, and the
// log may have grown again since, so positions say nothing (promise S7, docs/decisions/0034).
//
// For example, node 0 has read up to position 40 and is paused. The log goes back to 30, and the others fill it up to
// 40 again. Node 0 wakes and appends a round, which gets position 41. It names an entry 40 that the others have not
// read, so it counts for none of them. Node 0 reads position 40 again, finds another entry, and ends without an ack.
#include <fmt/format.h>

#include <utility>

#include "common/try.hpp"
#include "ring/services/replicated/log_ledger.hpp"

namespace anel {
namespace {

constexpr std::chrono::milliseconds read_again_after{50};

}  // namespace

// The clock alone would not do: it stands still in a virtual machine that is suspended.
bool LogLedger::is_recent(const std::optional<PollStamp>& then) const {
    const auto now = stamp();
    return then && now.connection == then->connection && now.at < then->at + options_.sure_for;
}

Result<void> LogLedger::make_sure(Lock& lock) {
    auto asked_at = stamp();
    for (bool sure = is_recent(sure_at_); !sure && !is_other_log_ && check();) {
        asked_at = stamp();
        const auto link = link_;
        const auto position = position_;
        lock.unlock();
        const auto holds = LogSearch{*log_, LogSearch::Node::runs}.holds(link, position);
        lock.lock();
        if (holds.value_or(false)) {
            sure = position == position_ || is_recent(sure_at_);  // the other thread may have taken more
        } else if (holds || holds.error().code != ErrorCode::unreachable) {
            leave_other_log(lock);
        } else {
            check_end(lock);
            moved_.wait_for(lock, read_again_after, [&] { return !check(); });
        }
    }
    if (is_other_log_) moved_.wait(lock, [&] { return !check(); });  // the other thread may still look for the reason
    sure_at_ = asked_at;
    return check();
}

void LogLedger::check_end(Lock& lock) {
    const auto position = position_;
    lock.unlock();
    const auto range = log_->range();
    const bool is_shorter = range && range->last < position;
    const bool is_foreign = is_shorter && log_->ledger().value_or(start_.id) != start_.id;  // it takes no barrier
    lock.lock();
    if (!is_shorter || !check()) return;
    if (is_foreign) return leave_other_log(lock);
    append_barrier(lock);  // a server that is cut off may be behind, so a barrier has to prove it
}

// The token may tell of a round that the log loses before this node has read it. Then the copy fits the log, and what
// the core knows of sessions does not.
Result<void> LogLedger::check_contains(const Tip& known) {
    Lock lock{mutex_};
    ANEL_TRY(await_entry(lock, [&] { return copy_.end().round >= known.round; }));
    ANEL_TRY(copy_.check());
    const auto same = copy_.check_contains(known);
    if (same || same.error().code != ErrorCode::modified_externally) return same;
    fail({ErrorCode::unreachable,
          fmt::format("the replicated log has lost entries that this node has heard of, up to sequence {}; its folder "
                      "does not have them: start it again",
                      known.sequence.value)});
    return check();
}

void LogLedger::leave_other_log(Lock& lock) {
    if (std::exchange(is_other_log_, true)) return moved_.wait(lock, [&] { return !check(); });
    static_cast<void>(copy_.make_durable());  // readers get only durable rounds; the node ends in any case
    const CopyEnd end{folder_, copy_.end()};
    lock.unlock();
    auto error = explain_other_log(*log_, start_, end);
    lock.lock();
    fail(std::move(error));
}

}  // namespace anel
