#include "store/replication/log/log_ledger.hpp"

#include <algorithm>
#include <format>
#include <utility>
#include <vector>

#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/files/data_folder/errors.hpp"
#include "store/replication/log/log_search.hpp"
#include "store/replication/replica/replica_folder.hpp"

namespace anel {
namespace {

std::size_t memory_of(const RoundResult& result) {
    std::size_t bytes = sizeof result + result.keys.size() * sizeof(StoredKey);
    for (const auto& change : result.changes)
        bytes += sizeof change + change.client_id.size() + change.runs.size() * sizeof(SequenceRun);
    return bytes;
}

}  // namespace

RecentRounds::RecentRounds(const Position& end)
    : before_{.segment = {}, .epoch = {}, .round = end.round, .sequence = end.sequence, .wall_us = end.wall_us} {}

void RecentRounds::add(const LoggedRound& round) {
    const auto& record = round.record;
    rounds_.push_back({.segment = {},
                       .round = record.round,
                       .first = record.first,
                       .count = record.count,
                       .wall_us = record.wall_us,
                       .output_bytes = round.header.text_bytes,
                       .changes = record.changes,
                       .keys = record.keys});
    bytes_ += memory_of(rounds_.back());
    while (bytes_ > bytes_max) {
        before_ = tip_after(1);
        bytes_ -= memory_of(rounds_.front());
        rounds_.pop_front();
    }
}

std::optional<History> RecentRounds::after(Round applied) const {
    const auto count = count_up_to(applied);
    if (!count) return std::nullopt;
    return History{.snapshot = {},
                   .rounds = {rounds_.begin() + static_cast<std::ptrdiff_t>(*count), rounds_.end()},
                   .tip = tip_after(rounds_.size())};
}

bool RecentRounds::contains(const Tip& known) const {
    const auto count = count_up_to(known.round);
    if (!count) return false;
    const auto there = tip_after(*count);
    return there.sequence == known.sequence && there.wall_us == known.wall_us;
}

std::optional<std::size_t> RecentRounds::count_up_to(Round round) const {
    if (round < before_.round || round.value - before_.round.value > rounds_.size()) return std::nullopt;
    return round.value - before_.round.value;
}

Tip RecentRounds::tip_after(std::size_t count) const {
    if (count == 0) return before_;
    const auto& last = rounds_[count - 1];
    return {.segment = {},
            .epoch = {},
            .round = last.round,
            .sequence = {last.first.value + last.count - 1},
            .wall_us = last.wall_us};
}

namespace {

constexpr std::chrono::milliseconds poll_interval{200};  ///< how often to check for shutdown or a replica failure
/// The initial backoff for an unanswered append. It grows up to `append_backoff_max`.
constexpr std::chrono::milliseconds append_backoff_min{20};
constexpr std::chrono::milliseconds append_backoff_max{250};

constexpr std::chrono::milliseconds barrier_interval_min{10};
/// A barrier can be lost if the log is truncated, so check the log's end after this long without progress.
constexpr std::chrono::seconds barrier_timeout{1};
/// How long to wait for the delivery of an entry that another node has already seen.
constexpr std::chrono::seconds delivery_timeout{2};
/// After this many empty polls, check whether the log was truncated.
constexpr unsigned quiet_polls_max = 10;

constexpr auto restart_hint = "restart this node so that it compares its folder with the log";

/// Only the token holder appends rounds, so a conflicting round means that this process was rolled back to an earlier
/// state. The node must exit. If it continued in a new epoch, it would wrongly conclude that the conflicting round
/// contains its pending plain text messages.
Error decided_twice(Round round) {
    return {ErrorCode::unreachable,
            std::format("the replicated log already has a different round {}, so this process was probably resumed "
                        "from a VM or container snapshot",
                        round.value),
            restart_hint};
}

}  // namespace

Result<std::unique_ptr<LogLedger>> LogLedger::open(std::unique_ptr<ReplicatedLog> log,
                                                   std::unique_ptr<LocalReplica> replica, const LogStart& start,
                                                   Options options) {
    const auto from = ANEL_TRY(find_start(*log, start, {replica->folder(), replica->end().position}));
    ANEL_TRY(replica->bind_to_log());
    return std::unique_ptr<LogLedger>{
        new LogLedger{std::move(log), std::move(replica), start, from, std::move(options)}};
}

LogLedger::LogLedger(std::unique_ptr<ReplicatedLog> log, std::unique_ptr<LocalReplica> replica, const LogStart& start,
                     const StartInLog& from, Options options)
    : log_{std::move(log)},
      start_{start},
      folder_{replica->folder()},
      options_{std::move(options)},
      replica_{std::move(replica)},
      position_{from.after},
      epoch_{from.epoch},
      granted_{from.granted},
      link_{from.link},
      consumer_{[this] { replicate(); }} {}

LogLedger::~LogLedger() {
    stop();
    consumer_.join();
}

Result<void> LogLedger::finish(Round applied) {
    Lock lock{mutex_};
    moved_.wait_for(lock, delivery_timeout, [&] { return replica_.end().round >= applied || !check(); });
    ANEL_TRY(check());
    stopped_ = true;
    moved_.notify_all();
    return replica_.make_durable();
}

void LogLedger::stop() {
    {
        const std::lock_guard lock{mutex_};
        stopped_ = true;
    }
    moved_.notify_all();
}

// --- reading the log -----------------------------------------------------------------------------

void LogLedger::replicate() {
    name_this_thread("anel-consumer");
    Lock lock{mutex_};
    std::optional<PollStamp> asked;
    for (unsigned quiet_polls = 0; check();) {
        // After a reconnect or a long pause, the log may have been restored from a snapshot. Verify the log again
        // before applying any more entries.
        const bool was_interrupted = !is_recent(std::exchange(asked, stamp()));
        if (was_interrupted) verified_at_.reset();
        const auto position = position_;
        lock.unlock();
        if (was_interrupted) log_->subscribe_from(position + 1);
        const auto entry = log_->next(poll_interval);
        lock.lock();
        if (stopped_) return;
        auto taken = replica_.check();
        if (taken && entry) taken = take_delivered(lock, *entry);
        if (!taken) fail(std::move(taken.error()));
        moved_.notify_all();
        if (entry) quiet_polls = 0;
        else if (++quiet_polls % quiet_polls_max == 0) check_end(lock);
    }
}

Result<void> LogLedger::take_delivered(Lock& lock, const ReplicatedLog::Entry& entry) {
    if (auto placed = check_placed(entry); !placed) {
        static_cast<void>(replica_.make_durable());  // best effort; the ring will be recovered from the replicas
        return placed;
    }
    // Our own entries may already have been applied when the engine acked them.
    if (entry.position <= position_) return {};
    // If the next entry does not link to our last valid entry, either its writer or this node has an outdated view of
    // the log. Force a verification to find out which.
    const auto decoded = decode_log_entry(entry.bytes.bytes());
    if (decoded && decoded->is_anchor() && decoded->after != link_ && entry.position == position_ + 1)
        verified_at_.reset();
    if (entry.position == position_ + 1) ANEL_TRY(verify_log_identity(lock));
    return entry.position > position_ ? take(entry) : Result<void>{};
}

Result<void> LogLedger::take(const ReplicatedLog::Entry& entry) {
    if (entry.position != position_ + 1) {
        return failure(ErrorCode::ledger_damaged,
                       std::format("entry {} of the replicated log is missing; the servers sent entry {} instead",
                                   position_ + 1, entry.position),
                       restart_hint);
    }
    const auto decoded = decode_log_entry(entry.bytes.bytes());
    if (!decoded) {
        return failure(ErrorCode::ledger_damaged,
                       std::format("entry {} of the replicated log cannot be read", entry.position), corrupt_log_hint);
    }
    position_ = entry.position;
    // Skip invalid entries, such as a part whose predecessor was rejected, or an entry from an out-of-date node.
    if (!decoded->continues(link_)) return {};
    link_ = link_to(position_, entry.bytes);
    switch (decoded->kind) {
        case LogEntry::Kind::grant: return take_grant(*decoded);
        case LogEntry::Kind::part: return take_part(*decoded);
        case LogEntry::Kind::barrier: return {};
    }
    return {};
}

Result<void> LogLedger::take_grant(const LogEntry& grant) {
    next_part_ = 0;
    own_.reset();
    epoch_ = grant.epoch;
    granted_ = position_;
    writer_ = grant.writer;
    if (grant.round == replica_.end().round && grant.hash == replica_.end().hash) return {};
    return unusable(
        std::format(
            "this node's folder ends at round {}, but the next entry of the replicated log must follow round {}",
            replica_.end().round.value, grant.round.value),
        restart_hint);
}

Result<void> LogLedger::take_part(const LogEntry& part) {
    const Round next = replica_.end().round.next();
    if (part.epoch != epoch_ || part.round != next || part.part != next_part_) {
        return failure(ErrorCode::ledger_damaged,
                       std::format("round {} of the replicated log is missing; the servers sent round {} instead",
                                   next.value, part.round.value),
                       restart_hint);
    }
    if (own_ && part.writer != position_after(own_->header, {}).hash) return std::unexpected{decided_twice(next)};
    if (part.part == 0) pieces_.clear();
    if (!own_) ANEL_TRY(add_piece(part, pieces_));
    next_part_ = part.part + 1;
    if (next_part_ < part.parts) return {};
    next_part_ = 0;
    received_ = next;
    auto round = std::exchange(own_, std::nullopt);
    if (!round) round = ANEL_TRY(decode_round(pieces_, replica_.end(), part.begins_file));
    recent_.add(*round);
    replica_.add(std::move(*round));
    return {};
}

void LogLedger::fail(Error error) {
    if (!check()) return;
    // No other node writes to this replica, so `epoch_must_end` means that its files were changed externally. Convert
    // it to a fatal error before any call returns it. Otherwise, the core would assume that the round was not decided.
    if (error.code == ErrorCode::epoch_must_end) {
        error = {ErrorCode::modified_externally,
                 std::format("{} was rolled back to an earlier state while this node was running ({})",
                             folder_.string(), error.cause),
                 restart_hint};
    }
    error = with_hint_for_replica(std::move(error));
    error_ = error;
    options_.durable(std::unexpected{std::move(error)});
    moved_.notify_all();
}

Result<void> LogLedger::check() const {
    if (error_) return std::unexpected{*error_};
    if (stopped_) return failure(ErrorCode::cancelled, "the node is shutting down");
    return {};
}

// --- writing to the log --------------------------------------------------------------------------

LogEntry LogLedger::entry(LogEntry::Kind kind) const {
    LogEntry entry;
    entry.kind = kind;
    entry.epoch = epoch_;
    entry.granted = granted_;
    entry.round = replica_.end().round;
    entry.hash = replica_.end().hash;
    entry.after = link_;
    entry.nonce = env().random();
    return entry;
}

Result<bool> LogLedger::try_append(Lock& lock, const Blob& entry) {
    return try_append(lock, 1, [&](std::size_t, const LogLink&) { return entry; });
}

Result<bool> LogLedger::try_append(Lock& lock, std::size_t count,
                                   const std::function<Blob(std::size_t, const LogLink&)>& entry_after) {
    const auto before = position_;
    const auto link = link_;
    // After an idle period, we must read the last entry again to verify the log. Do so while waiting for the append's
    // ack, so that the check adds no latency.
    const bool reads_meanwhile = verified_at_ && !is_recent(verified_at_) && link.position == before;
    const auto begun = stamp();
    lock.unlock();
    std::unique_lock appending{appending_};
    std::vector<Blob> entries;
    for (auto after = link; entries.size() < count; after = link_to(before + entries.size(), entries.back())) {
        entries.push_back(entry_after(entries.size(), after));
        log_->begin_append(entries.back(), before + entries.size() - 1);
    }
    const auto last = reads_meanwhile ? log_->read(before) : std::nullopt;
    const auto appended_count = log_->finish_appends();
    appending.unlock();
    lock.lock();
    if (last && link_to(last->position, last->bytes) == link && verified_at_) verified_at_ = begun;
    if (position_ < before + appended_count) ANEL_TRY(verify_log_identity(lock));
    while (position_ < before + appended_count && check()) {  // the consumer thread may have applied some entries
        if (auto taken = take({position_ + 1, entries[position_ - before]}); !taken) fail(std::move(taken.error()));
    }
    if (appended_count > 0 && !is_recent(begun)) verified_at_.reset();  // the log may have been replaced since the ack
    ANEL_TRY(check());
    moved_.notify_all();
    return appended_count > 0;
}

void LogLedger::wait_for_progress(Lock& lock, std::uint64_t before, unsigned& failed_attempts) {
    const auto backoff = std::min(append_backoff_min * (1 << std::min(failed_attempts, 4U)), append_backoff_max);
    if (moved_.wait_for(lock, backoff, [&] { return position_ > before || !check(); })) {
        failed_attempts = 0;
        return;
    }
    verified_at_.reset();
    ++failed_attempts;
}

std::optional<std::uint64_t> LogLedger::append_barrier(Lock& lock) {
    const auto barrier = encode(entry(LogEntry::Kind::barrier));
    const auto before = position_;
    lock.unlock();
    std::unique_lock appending{appending_};
    const auto at = log_->append(barrier);
    appending.unlock();
    lock.lock();
    if (!at) verified_at_.reset();
    else if (*at <= before) leave_other_log(lock);
    return at;
}

Result<void> LogLedger::commit(SegmentNumber segment, RoundRecord&& record) {
    Lock lock{mutex_};
    const Round round = record.round;
    const WallTime wall_us = record.wall_us;
    const auto is_fenced = [&] { return granted_ != segment.value; };
    // The token may arrive before the previous round's log entries.
    moved_.wait(lock, [&] { return replica_.end().round.next() >= round || is_fenced() || !check(); });
    if (!is_fenced() && (replica_.end().round >= round || next_part_ > 0)) fail(decided_twice(round));
    std::optional<RoundParts> parts;
    unsigned failed_attempts = 0;
    while (true) {
        ANEL_TRY(check());
        if (is_fenced()) return failure(ErrorCode::epoch_must_end, "another node was granted an epoch");
        if (replica_.end().round >= round) {  // take_part() has checked that the round is ours
            own_us_ = wall_us;
            return {};
        }
        const auto before = position_;
        bool made_progress = false;
        if (!parts) {
            auto fill = replica_.fill();
            fill.own_us = own_us_;
            const bool begins_file = options_.rotation.begins_file(fill, record);
            own_ = LoggedRound{{}, std::exchange(record, {}), begins_file};
            parts.emplace(*own_, replica_.end(), entry(LogEntry::Kind::part), log_->entry_bytes_max());
            committed_hash_ = position_after(own_->header, {}).hash;
            set_hash(own_->record, committed_hash_);
            const auto part_after = [&](std::size_t at, const LogLink& after) { return parts->entry(at, after); };
            made_progress = ANEL_TRY(try_append(lock, parts->count(), part_after));
        } else if (!parts->fits(log_->entry_bytes_max())) {
            // We cannot split the round into smaller parts in this epoch. One of the original parts may still be in
            // flight, and other nodes could combine it with the new parts.
            return failure(ErrorCode::cancelled, "the entries of this round exceed the servers' new size limit");
        } else {
            // Append the missing parts one at a time, because pipelined retries could fail forever. Suppose that a
            // barrier takes the position intended for part 1. Part 1 is rejected, but part 2 is still stored, as an
            // invalid entry. That entry takes the position intended for the retry of part 1, so the same failure
            // repeats.
            made_progress = ANEL_TRY(try_append(lock, parts->entry(next_part_, link_)));
        }
        if (!made_progress) wait_for_progress(lock, before, failed_attempts);
    }
}

Result<Grant> LogLedger::grant(Epoch highest_named) {
    Lock lock{mutex_};
    const auto writer = env().random();
    unsigned failed_attempts = 0;
    while (true) {
        ANEL_TRY(check());
        if (writer_ == writer) return Grant{.epoch = epoch_, .segment = {granted_}};
        if (epoch_ > highest_named) {
            return failure(ErrorCode::newer_epoch, std::format("the ledger has epoch {}", epoch_.value));
        }
        auto grant = entry(LogEntry::Kind::grant);
        grant.epoch = highest_named.next();
        grant.writer = writer;
        const auto before = position_;
        if (ANEL_TRY(try_append(lock, encode(grant)))) continue;
        wait_for_progress(lock, before, failed_attempts);
    }
}

// --- calls from the core -------------------------------------------------------------------------

Result<void> LogLedger::catch_up(Lock& lock) {
    // Rate-limit barriers, because each one can make the holder's conditional append fail and force a retry.
    while (env().now() < next_barrier_) {
        ANEL_TRY(check());
        moved_.wait_until(lock, next_barrier_);
    }
    next_barrier_ = env().now() + barrier_interval_min;
    // Try a conditional append first. If it succeeds, as it does in an idle ring, we have already read the whole log.
    auto exact = entry(LogEntry::Kind::barrier);
    // Nodes can start reading at an exact barrier, so a barrier in the middle of a round must not be marked exact.
    exact.exact = next_part_ == 0;
    if (ANEL_TRY(try_append(lock, encode(exact)))) return {};
    while (check()) {
        const auto end = append_barrier(lock);
        if (!end) moved_.wait_for(lock, append_backoff_max, [&] { return !check(); });
        else if (read_up_to(lock, *end)) break;
    }
    return check();
}

bool LogLedger::read_up_to(Lock& lock, std::uint64_t end) {
    while (position_ < end && check()) {
        const auto before = position_;
        if (moved_.wait_for(lock, barrier_timeout, [&] { return position_ > before || !check(); })) continue;
        lock.unlock();
        const auto range = log_->range();
        lock.lock();
        if (range && range->last < end) return false;
    }
    return true;
}

Result<void> LogLedger::await_entry(Lock& lock, const std::function<bool()>& has_arrived) {
    return moved_.wait_for(lock, delivery_timeout, [&] { return has_arrived() || !check(); }) ? check()
                                                                                              : catch_up(lock);
}

Result<History> LogLedger::read(Round applied) {
    Lock lock{mutex_};
    ANEL_TRY(catch_up(lock));
    return read_replica(applied);
}

Result<History> LogLedger::read_until(Round applied, Epoch epoch) {
    Lock lock{mutex_};
    ANEL_TRY(await_entry(lock, [&] { return epoch_ >= epoch; }));
    verified_at_.reset();  // force a verification, because a restored log may have reused this epoch number
    ANEL_TRY(verify_log_identity(lock));
    if (auto recent = recent_.after(applied)) return with_log_numbers(std::move(*recent));
    return read_replica(applied);
}

Result<History> LogLedger::read_replica(Round applied) {
    auto history = ANEL_TRY(replica_.read(applied));
    // The history is read from the local disk. If the disk has lost rounds that are in the log, fail so that the core
    // does not decide those rounds a second time.
    if (history.tip.round != replica_.end().round) {
        fail(round_was_lost(history.tip.round.next()).error());
        return std::unexpected{check().error()};
    }
    return with_log_numbers(std::move(history));
}

History LogLedger::with_log_numbers(History history) const {
    for (auto& round : history.rounds) round.segment = {granted_};
    history.tip.segment = {granted_};
    history.tip.epoch = epoch_;
    history.has_many_segments = false;
    return history;
}

Result<SegmentState> LogLedger::segment_state(SegmentNumber segment) {
    Lock lock{mutex_};
    ANEL_TRY(catch_up(lock));
    lock.unlock();
    return last_known_state(segment);
}

Result<SegmentState> LogLedger::last_known_state(SegmentNumber segment) {
    const std::lock_guard lock{mutex_};
    return SegmentState{
        .sealed = granted_ != segment.value, .decided = replica_.end().round, .durable = replica_.end().round};
}

bool LogLedger::has_free_space(std::size_t bytes) {
    const std::lock_guard lock{mutex_};
    return replica_.has_free_space(bytes);
}

namespace {

// Verifies that the log still contains the entries that this node has read. Comparing positions is not enough, because
// the servers may have been restored from a snapshot and then accepted new entries at the same positions (promise S7,
// docs/internals/decisions/0034).
//
// For example, node 0 has read up to position 40 and is paused. The log is rolled back to position 30, and the other
// nodes append ten new entries. Node 0 resumes and appends a round at position 41. That round links to the old entry
// 40, so the other nodes ignore it. Node 0 reads position 40 again, finds a different entry, and exits without sending
// an ack.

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
