#include "ring/services/replicated/log_ledger.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "common/plural.hpp"
#include "common/try.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/os/errors.hpp"
#include "ring/services/replicated/log_search.hpp"

namespace anel {
namespace {

constexpr std::chrono::milliseconds poll_interval{200};  ///< whether the node ends, or its copy has failed
/// An append without an answer is tried again after this, and each time later, up to `again_at_most`.
constexpr std::chrono::milliseconds again_after{20};
constexpr std::chrono::milliseconds again_at_most{250};
/// After this many failed tries a barrier shows where the log ends. A log that has lost its end would refuse them for
/// ever.
constexpr unsigned tries_before_barrier = 20;

constexpr std::chrono::milliseconds barriers_apart{10};
/// A barrier may be lost with the end of the log. If nothing is read for so long before it, another one is appended.
constexpr std::chrono::seconds barrier_timeout{1};
/// How long a node waits for the delivery of an entry that it has heard of.
constexpr std::chrono::seconds delivery_timeout{2};
/// After this many polls without an entry, the node asks whether the log has lost its end.
constexpr unsigned quiet_polls_max = 10;

constexpr auto start_again = "start this node again, and it compares its folder with the log";

/// Only the token's holder appends rounds, so another round in its place comes from a life that it has forgotten. The node
/// must exit: in a new epoch, it would take the plain text messages of that life for those that wait now.
Error decided_twice(Round round) {
    return {ErrorCode::unreachable,
            fmt::format("the replicated log already has a different round {}, so this process was probably restored "
                        "from a snapshot of its memory",
                        round.value),
            start_again};
}

}  // namespace

Result<std::unique_ptr<LogLedger>> LogLedger::open(std::unique_ptr<ReplicatedLog> log, std::unique_ptr<LocalCopy> copy,
                                                   const LogStart& start, Options options) {
    const auto from = ANEL_TRY(find_start(*log, start, {copy->folder(), copy->end().position}));
    ANEL_TRY(copy->bind_to_log());
    return std::unique_ptr<LogLedger>{new LogLedger{std::move(log), std::move(copy), start, from, std::move(options)}};
}

LogLedger::LogLedger(std::unique_ptr<ReplicatedLog> log, std::unique_ptr<LocalCopy> copy, const LogStart& start,
                     const StartInLog& from, Options options)
    : log_{std::move(log)},
      start_{start},
      folder_{copy->folder()},
      options_{std::move(options)},
      copy_{std::move(copy)},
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
    moved_.wait_for(lock, delivery_timeout, [&] { return copy_.end().round >= applied || !check(); });
    ANEL_TRY(check());
    stopped_ = true;
    moved_.notify_all();
    return copy_.make_durable();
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
    Lock lock{mutex_};
    std::optional<PollStamp> asked;
    for (unsigned quiet_polls = 0; check();) {
        // What was on its way during a break may be from another log: the entry just taken, and those after it.
        const bool had_break = !is_recent(std::exchange(asked, stamp()));
        if (had_break) sure_at_.reset();
        const auto position = position_;
        lock.unlock();
        if (had_break) log_->subscribe_from(position + 1);
        const auto entry = log_->next(poll_interval);
        lock.lock();
        if (stopped_) return;
        auto taken = copy_.check();
        if (taken && entry) taken = take_delivered(lock, *entry);
        if (!taken) fail(std::move(taken.error()));
        moved_.notify_all();
        if (entry) quiet_polls = 0;
        else if (++quiet_polls % quiet_polls_max == 0) check_end(lock);
    }
}

Result<void> LogLedger::take_delivered(Lock& lock, const ReplicatedLog::Entry& entry) {
    if (auto placed = check_placed(entry); !placed) {
        static_cast<void>(copy_.make_durable());  // the ring will continue from the folders; the node ends in any case
        return placed;
    }
    // An entry of this node may have been taken already, when the engine acked it.
    if (entry.position <= position_) return {};
    // Its writer has read another log than this node, so one of the two was overtaken.
    const auto decoded = decode_log_entry(entry.bytes.bytes());
    if (decoded && decoded->is_anchor() && decoded->after != link_ && entry.position == position_ + 1) sure_at_.reset();
    if (entry.position == position_ + 1) ANEL_TRY(make_sure(lock));
    return entry.position > position_ ? take(entry) : Result<void>{};
}

Result<void> LogLedger::take(const ReplicatedLog::Entry& entry) {
    if (entry.position != position_ + 1) {
        return failure(
            ErrorCode::ledger_damaged,
            fmt::format("position {} of the replicated log is missing, {} came", position_ + 1, entry.position),
            start_again);
    }
    const auto decoded = decode_log_entry(entry.bytes.bytes());
    if (!decoded) {
        return failure(ErrorCode::ledger_damaged,
                       fmt::format("position {} of the replicated log cannot be read", entry.position));
    }
    position_ = entry.position;
    // For example, a part that got in although the one before was refused, or an entry of a node that was overtaken.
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
    if (grant.round == copy_.end().round && grant.hash == copy_.end().hash) return {};
    return unusable(fmt::format("this node's folder has {}, and the replicated log continues after {}",
                                plural(copy_.end().round.value, "round"), plural(grant.round.value, "other")),
                    start_again);
}

Result<void> LogLedger::take_part(const LogEntry& part) {
    const Round next = copy_.end().round.next();
    if (part.epoch != epoch_ || part.round != next || part.part != next_part_) {
        return failure(ErrorCode::ledger_damaged,
                       fmt::format("round {} of the replicated log is missing, {} came", next.value, part.round.value),
                       start_again);
    }
    if (own_ && part.writer != position_after(own_->header, {}).hash) return tl::unexpected{decided_twice(next)};
    if (part.part == 0) pieces_.clear();
    if (!own_) ANEL_TRY(add_piece(part, pieces_));
    next_part_ = part.part + 1;
    if (next_part_ < part.parts) return {};
    next_part_ = 0;
    if (own_) copy_.add(*std::exchange(own_, std::nullopt));
    else copy_.add(ANEL_TRY(decode_round(pieces_, copy_.end(), part.begins_file)));
    return {};
}

void LogLedger::fail(Error error) {
    if (!check()) return;
    // No other node writes this copy, so it is fenced only if somebody has changed its files. The node hears of the
    // error here, before any call returns it, so its core never takes it for a round that was not decided.
    if (error.code == ErrorCode::fenced) {
        error = {
            ErrorCode::modified_externally,
            fmt::format("{} was put back to an earlier state while this node ran ({})", folder_.string(), error.cause),
            start_again};
    }
    error = with_hint_for_replica(std::move(error));
    error_ = error;
    options_.durable(tl::unexpected{std::move(error)});
    moved_.notify_all();
}

Result<void> LogLedger::check() const {
    if (error_) return tl::unexpected{*error_};
    if (stopped_) return failure(ErrorCode::cancelled, "the node is shutting down");
    return {};
}

// --- writing to the log --------------------------------------------------------------------------

LogEntry LogLedger::entry(LogEntry::Kind kind) const {
    LogEntry entry;
    entry.kind = kind;
    entry.epoch = epoch_;
    entry.granted = granted_;
    entry.round = copy_.end().round;
    entry.hash = copy_.end().hash;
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
    // After a silence, make_sure() would read the last entry again. While the servers sync, that takes no extra time.
    const bool reads_meanwhile = sure_at_ && !is_recent(sure_at_) && link.position == before;
    const auto begun = stamp();
    lock.unlock();
    std::unique_lock appending{appending_};
    std::vector<Blob> entries;
    for (auto after = link; entries.size() < count; after = link_to(before + entries.size(), entries.back())) {
        entries.push_back(entry_after(entries.size(), after));
        log_->begin_append(entries.back(), before + entries.size() - 1);
    }
    const auto last = reads_meanwhile ? log_->read(before) : std::nullopt;
    const auto there = log_->finish_appends();
    appending.unlock();
    lock.lock();
    if (last && link_to(last->position, last->bytes) == link && sure_at_) sure_at_ = begun;
    if (position_ < before + there) ANEL_TRY(make_sure(lock));
    while (position_ < before + there && check()) {  // the consumer thread may have taken some meanwhile
        if (auto taken = take({position_ + 1, entries[position_ - before]}); !taken) fail(std::move(taken.error()));
    }
    if (there > 0 && !is_recent(begun)) sure_at_.reset();  // the answer may be from another log than the one there now
    ANEL_TRY(check());
    moved_.notify_all();
    return there > 0;
}

void LogLedger::read_on(Lock& lock, std::uint64_t before, unsigned& failed_attempts) {
    const auto again = std::min(again_after * (1 << std::min(failed_attempts, 4U)), again_at_most);
    if (moved_.wait_for(lock, again, [&] { return position_ > before || !check(); })) {
        failed_attempts = 0;
        return;
    }
    sure_at_.reset();
    if (++failed_attempts % tries_before_barrier == 0) append_barrier(lock);
}

std::optional<std::uint64_t> LogLedger::append_barrier(Lock& lock) {
    const auto barrier = encode(entry(LogEntry::Kind::barrier));
    const auto before = position_;
    lock.unlock();
    std::unique_lock appending{appending_};
    const auto at = log_->append(barrier);
    appending.unlock();
    lock.lock();
    if (!at) sure_at_.reset();
    else if (*at <= before) leave_other_log(lock);
    return at;
}

Result<void> LogLedger::commit(SegmentNumber segment, RoundRecord&& record) {
    Lock lock{mutex_};
    const Round round = record.round;
    const WallTime wall_us = record.wall_us;
    const auto is_fenced = [&] { return granted_ != segment.value; };
    // The token may have been faster than the log.
    moved_.wait(lock, [&] { return copy_.end().round.next() >= round || is_fenced() || !check(); });
    if (!is_fenced() && (copy_.end().round >= round || next_part_ > 0)) fail(decided_twice(round));
    std::optional<RoundParts> parts;
    unsigned failed_attempts = 0;
    while (true) {
        ANEL_TRY(check());
        if (is_fenced()) return failure(ErrorCode::fenced, "another node was granted an epoch");
        if (copy_.end().round >= round) {  // take_part() has compared it with ours
            own_us_ = wall_us;
            return {};
        }
        const auto before = position_;
        bool went_on = false;
        if (!parts) {
            auto fill = copy_.fill();
            fill.own_us = own_us_;
            const bool begins_file = options_.rotation.begins_file(fill, record);
            own_ = LoggedRound{{}, std::exchange(record, {}), begins_file};
            parts.emplace(*own_, copy_.end(), entry(LogEntry::Kind::part), log_->entry_bytes_max());
            committed_hash_ = position_after(own_->header, {}).hash;
            set_hash(own_->record.changes, committed_hash_);
            const auto part_after = [&](std::size_t at, const LogLink& after) { return parts->entry(at, after); };
            went_on = ANEL_TRY(try_append(lock, parts->count(), part_after));
        } else if (!parts->fits(log_->entry_bytes_max())) {
            // It cannot be cut anew in this epoch: a part that is still under way would be joined with the new ones.
            return failure(ErrorCode::cancelled, "the servers now take only smaller entries than those of this round");
        } else {
            // If a barrier takes the position of part 1, part 2 gets in after it and counts for nothing. It would be in
            // the way of the next row of parts as the barrier was, and so on. So the missing ones go one by one.
            went_on = ANEL_TRY(try_append(lock, parts->entry(next_part_, link_)));
        }
        if (!went_on) read_on(lock, before, failed_attempts);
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
            return failure(ErrorCode::newer_epoch, fmt::format("the ledger has epoch {}", epoch_.value));
        }
        auto grant = entry(LogEntry::Kind::grant);
        grant.epoch = highest_named.next();
        grant.writer = writer;
        const auto before = position_;
        if (ANEL_TRY(try_append(lock, encode(grant)))) continue;
        read_on(lock, before, failed_attempts);
    }
}

// --- what the core asks --------------------------------------------------------------------------

Result<void> LogLedger::catch_up(Lock& lock) {
    // Each barrier makes the holder append its round again, so a node must not add one after the other.
    while (env().now() < next_barrier_) {
        ANEL_TRY(check());
        moved_.wait_until(lock, next_barrier_);
    }
    next_barrier_ = env().now() + barriers_apart;
    // In a quiet ring the barrier lands right after what was read here, and nothing is left to read.
    auto exact = entry(LogEntry::Kind::barrier);
    exact.exact = next_part_ == 0;  // a node that began to read inside a round would miss that round
    if (ANEL_TRY(try_append(lock, encode(exact)))) return {};
    while (check()) {
        const auto end = append_barrier(lock);
        if (!end) moved_.wait_for(lock, again_at_most, [&] { return !check(); });
        else if (read_up_to(lock, *end)) break;
    }
    return check();
}

bool LogLedger::read_up_to(Lock& lock, std::uint64_t end) {
    while (position_ < end && check()) {
        const auto before = position_;
        if (!moved_.wait_for(lock, barrier_timeout, [&] { return position_ > before || !check(); })) return false;
    }
    return true;
}

Result<void> LogLedger::await_entry(Lock& lock, const std::function<bool()>& has_come) {
    return moved_.wait_for(lock, delivery_timeout, [&] { return has_come() || !check(); }) ? check() : catch_up(lock);
}

Result<History> LogLedger::read(Round applied) {
    Lock lock{mutex_};
    ANEL_TRY(catch_up(lock));
    return history_after(applied);
}

Result<History> LogLedger::read_until(Round applied, Epoch epoch) {
    Lock lock{mutex_};
    ANEL_TRY(await_entry(lock, [&] { return epoch_ >= epoch; }));
    sure_at_.reset();  // a log that was restored grants the same epochs again
    ANEL_TRY(make_sure(lock));
    return history_after(applied);
}

Result<History> LogLedger::history_after(Round applied) {
    auto history = ANEL_TRY(copy_.read(applied));
    // The history comes from the disk, which may have lost rounds that the log has. The core must not decide them again.
    if (history.tip.round != copy_.end().round) {
        fail(round_was_lost(history.tip.round.next()).value());
        return tl::unexpected{check().error()};
    }
    // The core knows the segments of the log, not those of this copy.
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
        .sealed = granted_ != segment.value, .decided = copy_.end().round, .durable = copy_.end().round};
}

bool LogLedger::has_free_space(std::size_t bytes) {
    const std::lock_guard lock{mutex_};
    return copy_.has_free_space(bytes);
}

}  // namespace anel
