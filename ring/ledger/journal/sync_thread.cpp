#include "ring/ledger/journal/sync_thread.hpp"

#include <algorithm>
#include <cerrno>
#include <format>

#include "common/base/assert.hpp"
#include "common/base/slow_sync.hpp"
#include "common/base/thread_name.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/io/fail_points.hpp"

namespace anel {
namespace {

/// If a sync takes longer than this, the next one runs on the sync thread rather than in the main loop.
constexpr std::chrono::milliseconds quick{1};
/// Some disks are fast but stall occasionally, for example when an I/O quota runs out. A stalled main loop looks frozen
/// to the other nodes, so after a slow sync, all syncs run on the sync thread for this long.
constexpr std::chrono::minutes stall_counts_for{10};

}  // namespace

SyncThread::SyncThread(const LedgerFile& ledger, DurableCallback callback, SyncTookCallback took)
    : ledger_{ledger}, callback_{std::move(callback)}, took_{std::move(took)}, thread_{[this] { run(); }} {}

SyncThread::~SyncThread() {
    {
        const std::scoped_lock guard{mutex_};
        stop_ = true;
    }
    asked_.notify_all();
    changed_.notify_all();
    thread_.join();
}

void SyncThread::watch(std::unique_ptr<Segment> segment, std::uint64_t slots_to_write_again) {
    const SegmentNumber number = segment->number();
    const std::scoped_lock guard{mutex_};
    watched_.insert_or_assign(number, std::make_shared<Watched>(Watched{std::move(segment), slots_to_write_again, {}}));
}

std::vector<std::shared_ptr<void>> SyncThread::forget_before(const Segment& next) {
    std::vector<std::shared_ptr<void>> forgotten;
    const std::scoped_lock guard{mutex_};
    while (!watched_.empty() && watched_.begin()->first < next.number()) {
        forgotten.push_back(std::move(watched_.extract(watched_.begin()).mapped()));
    }
    previous_ = {{next.number().value - 1}, next.base_round()};
    return forgotten;
}

/// Returns true only if this node performed the segment's latest sync, and that sync was fast. An older measurement
/// could be out of date. If nodes relied on one after the disk had slowed down, each would block its main loop when it
/// received the token.
bool SyncThread::expects_quick_sync(SegmentNumber segment) const {
    const auto found = watched_.find(segment);
    return found != watched_.end() && found->second->quick_slots == found->second->segment->durable() &&
           env().now() >= may_stall_until_;
}

void SyncThread::request(SegmentNumber segment, Round round, bool may_wait) {
    std::unique_lock lock{mutex_};
    if (error_) return;
    const bool here = may_wait && !busy_ && requests_.empty() && expects_quick_sync(segment);
    requests_.push_back({segment, round, nullptr});
    if (here) {
        answer(lock);
    } else {
        lock.unlock();
        asked_.notify_all();
    }
}

Result<void> SyncThread::wait_durable(SegmentNumber segment, Round round) {
    std::unique_lock lock{mutex_};
    const auto durable = std::make_shared<std::optional<Round>>();
    if (!error_) {
        requests_.push_back({segment, round, durable});
        asked_.notify_all();
    }
    changed_.wait(lock, [&] { return error_ || stop_ || durable->has_value(); });
    if (error_) return std::unexpected<Error>{*error_};
    if (!*durable)
        return failure(ErrorCode::sync_failed, "the ledger was closed before the last round was synced to disk");
    if (**durable < round) return epoch_must_end("round {} is not known to be durable", round.value);
    return {};
}

Result<void> SyncThread::check() {
    if (!failed_.load(std::memory_order_relaxed)) return {};
    const std::scoped_lock guard{mutex_};
    return std::unexpected<Error>{*error_};
}

void SyncThread::fail(const Error& error) {
    {
        const std::scoped_lock guard{mutex_};
        if (error_) return;
        error_ = error;
        failed_ = true;
        requests_.clear();
    }
    changed_.notify_all();
    callback_(std::unexpected<Error>{error});
}

void SyncThread::run() {
    name_this_thread("anel-sync");
    std::unique_lock lock{mutex_};
    while (true) {
        asked_.wait(lock, [this] { return stop_ || (!requests_.empty() && !error_ && !busy_); });
        if (stop_) return;
        answer(lock);
    }
}

void SyncThread::answer(std::unique_lock<Mutex>& lock) {
    busy_ = true;
    const SegmentNumber number = requests_.front().segment;
    std::optional<Round> to_report;
    std::vector<Request> waiting;
    std::erase_if(requests_, [&](const Request& request) {
        if (request.segment != number) return false;
        if (request.outcome) waiting.push_back(request);
        else to_report = std::max(to_report.value_or(Round{}), request.round);
        return true;
    });
    const auto found = watched_.find(number);
    const auto watched = found == watched_.end() ? nullptr : found->second;
    // If we have already closed the segment, use the newest segment's header to find the last round that was kept. For
    // acks, this is safe only if the two segments are adjacent, because the number of a lost round may since have been
    // reused. Checkpoints do not need this restriction, because they verify their round against the journal.
    const Round survived = number <= previous_.first ? previous_.second : Round{};
    if (!watched && number != previous_.first) to_report.reset();
    lock.unlock();
    const Result<Round> durable = watched ? sync(*watched, to_report.value_or(Round{})) : survived;
    if (!durable) {
        fail(durable.error());
    } else {
        if (to_report && *durable >= *to_report) callback_(*durable);
        // Wake readers even if another node did the sync, since that node may have died before waking them.
        ledger_.wake_readers();
    }
    lock.lock();
    for (const auto& request : waiting) *request.outcome = durable.value_or(Round{});
    busy_ = false;
    changed_.notify_all();
    if (!requests_.empty()) asked_.notify_all();
}

Result<Round> SyncThread::sync(Watched& watched, Round decided) {
    Segment& segment = *watched.segment;
    const std::uint64_t slots = segment.decided();  // read first, so that the sync covers all these slots
    const std::uint64_t durable = segment.durable();
    const Round last{segment.base_round().value + slots};
    if (slots <= durable && last >= decided) {
        return last;  // already durable
    }
    const auto older = std::min(slots, watched.slots_to_write_again);
    if (durable < older) {
        ANEL_TRY(segment.write_again(durable + 1, older));
        // If the segment is now sealed, do not report the rewritten records as durable. The node that sealed it may
        // have counted the records while one was missing from the page cache, and would then discard that round. A
        // candidate that seals it after this check will see every record.
        if (segment.sealed()) return Round{segment.base_round().value + durable};
    }
    if (slots >= watched.slots_to_write_again) watched.slots_to_write_again = 0;
    const auto& name = segment.handle().path();
    // Syncing up to the current end of the file covers all these slots.
    const auto end = static_cast<off_t>(ANEL_TRY(segment.handle().status()).bytes);
    if (!watched.records || watched.records->end() < end) {
        watched.records = ANEL_TRY(MappedTail::map(segment.handle(), Segment::records_begin, 2 * end));
    }
    const bool has_reached_disk = durable >= older || ANEL_TRY(segment.count_stored(durable, slots)) == slots;
    const auto begun = env().now();
    const auto effect = fail_points::pass("segment.sync");
    if (effect.error != 0) return sync_failure(name, effect.error);
    ANEL_TRY(watched.records->sync(segment.handle()));
    // Sync before checking for missing rounds. If a disk failure lost them, the sync reports it, and we do not wrongly
    // report a rollback.
    if (last < decided) {
        return modified_externally(
            std::format("{} was rolled back to an earlier state while this node was running, and has lost round {}",
                        name, decided.value),
            "run anel verify, and restart this node");
    }
    const auto took = env().now() - begun;
    // Fail instead of repairing the records. A repair must drop cached pages, which is unsafe until the segment is
    // sealed, because the token holder may be appending to the last page.
    if (!has_reached_disk) return not_stored(name);
    watched.quick_slots = took <= quick ? std::optional{slots} : std::nullopt;
    if (took >= slow_sync_threshold) may_stall_until_ = begun + took + stall_counts_for;
    if (took_) took_(std::chrono::duration_cast<std::chrono::microseconds>(took));
    fail_points::pass("segment.synced");
    segment.raise_durable(slots);
    return last;
}

}  // namespace anel
