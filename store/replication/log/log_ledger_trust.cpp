// Verifies that the log still contains the entries that this node has read. Comparing positions is not enough, because
// the servers may have been restored from a snapshot and then accepted new entries at the same positions (promise S7,
// docs/internals/decisions/0034).
//
// For example, node 0 has read up to position 40 and is paused. The log is rolled back to position 30, and the other
// nodes append ten new entries. Node 0 resumes and appends a round at position 41. That round links to the old entry
// 40, so the other nodes ignore it. Node 0 reads position 40 again, finds a different entry, and exits without sending
// an ack.

#include <format>
#include <utility>

#include "common/base/try.hpp"
#include "store/replication/log/log_ledger.hpp"

namespace anel {
namespace {

constexpr std::chrono::milliseconds read_retry_delay{50};

}  // namespace

// Check for a reconnect as well as for elapsed time, because the clock stops while a virtual machine is suspended.
bool LogLedger::is_recent(const std::optional<PollStamp>& then) const {
    const auto now = stamp();
    return then && now.connection == then->connection && now.at < then->at + options_.verification_ttl;
}

Result<void> LogLedger::verify_log_identity(Lock& lock) {
    auto asked_at = stamp();
    for (bool is_verified = is_recent(verified_at_); !is_verified && !is_other_log_ && check();) {
        asked_at = stamp();
        const auto link = link_;
        const auto position = position_;
        lock.unlock();
        const auto holds = LogSearch{*log_, LogSearch::Node::runs}.holds(link, position);
        lock.lock();
        if (holds.value_or(false)) {
            is_verified =
                position == position_ || is_recent(verified_at_);  // the other thread may have applied more entries
        } else if (holds || holds.error().code != ErrorCode::unreachable) {
            leave_other_log(lock);
        } else {
            check_end(lock);
            moved_.wait_for(lock, read_retry_delay, [&] { return !check(); });
        }
    }
    // If another thread has detected that the log was replaced, wait until that thread has recorded the error.
    if (is_other_log_) moved_.wait(lock, [&] { return !check(); });
    verified_at_ = asked_at;
    return check();
}

void LogLedger::check_end(Lock& lock) {
    const auto position = position_;
    lock.unlock();
    const auto range = log_->range();
    const bool is_shorter = range && range->last < position;
    // Check whether the log now belongs to a different ledger, because the barrier below could not be appended to it.
    const bool is_foreign = is_shorter && log_->ledger().value_or(start_.id) != start_.id;
    lock.lock();
    if (!is_shorter || !check()) return;
    if (is_foreign) return leave_other_log(lock);
    append_barrier(lock);  // the range may come from a stale server, so append a barrier to find the real end
}

// The core can learn about a round from the token before this node reads it from the log. If the log then loses that
// round, the replica still matches the log, but the core's session table does not. This function detects that case.
Result<void> LogLedger::check_contains(const Tip& known) {
    Lock lock{mutex_};
    ANEL_TRY(await_entry(lock, [&] { return replica_.end().round >= known.round; }));
    ANEL_TRY(replica_.check());
    if (recent_.contains(known)) return {};
    const auto same = replica_.check_contains(known);
    if (same || same.error().code != ErrorCode::modified_externally) return same;
    fail({ErrorCode::unreachable,
          std::format("the replicated log has lost entries up to sequence {}, and this node's folder does not have "
                      "them either",
                      known.sequence.value),
          "restart this node"});
    return check();
}

void LogLedger::leave_other_log(Lock& lock) {
    if (std::exchange(is_other_log_, true)) return moved_.wait(lock, [&] { return !check(); });
    static_cast<void>(replica_.make_durable());  // best effort; readers see only durable rounds
    const ReplicaEnd end{folder_, replica_.end()};
    lock.unlock();
    auto error = explain_other_log(*log_, start_, end);
    lock.lock();
    fail(std::move(error));
}

}  // namespace anel
