// Makes decided rounds durable, usually on a background thread. Requests that arrive during a sync are all served by
// the next one.
//
// Linux reports a failed write-back only to descriptors that were open at the time, and only once to each. This class
// therefore keeps its own descriptor for each segment. Any record that may predate that descriptor is rewritten through
// it and read back from disk before the first sync is trusted.
//
// Syncs skip the segment's first page. Its counters change with every round, and writing them made the sync of a small
// round take a third longer. They need not be durable, because recovery relies on the records. (With memory pages
// larger than 8 KiB, the counters share a page with the first records and are written anyway.)
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "ring/ledger/journal/ledger_file.hpp"
#include "ring/ledger/journal/segment.hpp"

namespace anel {

/// Receives the last durable round, or an error after which no more rounds become durable. It may run on the sync
/// thread, on the checkpoint thread, or inside SyncThread::request().
using DurableCallback = std::function<void(tl::expected<Round, Error>)>;
/// Receives the duration of each segment sync. It runs on the syncing thread, and is never called concurrently.
using SyncTookCallback = std::function<void(std::chrono::microseconds)>;

class SyncThread {
public:
    SyncThread(FileSystem& files, const LedgerFile& ledger, DurableCallback callback, SyncTookCallback took);
    SyncThread(const SyncThread&) = delete;
    SyncThread& operator=(const SyncThread&) = delete;
    ~SyncThread();  ///< waits for the current sync and drops pending requests

    /// Takes ownership of a segment that was opened exclusively for this thread.
    /// @param slots_to_write_again  the number of records that may have been written before it was opened
    void watch(std::unique_ptr<Segment> segment, std::uint64_t slots_to_write_again);
    /// Stops watching the segments before `next`. Their rounds up to its base round are durable, and any later ones are
    /// lost.
    /// @return objects that keep the segments open. Closing a deleted file can be slow, so the caller decides which
    ///     thread destroys them.
    [[nodiscard]] std::vector<std::shared_ptr<void>> forget_before(const Segment& next);

    /// Invokes the callback once `round` is durable.
    /// @param may_wait  allows syncing on the calling thread if expects_quick_sync() is true. For a small round, this
    /// takes half as long as a round trip through the sync thread.
    void request(SegmentNumber segment, Round round, bool may_wait);
    /// Blocks until `round` is durable. Fails with `sync_failed`, `ledger_damaged` or `io_failed`. Fails with
    /// `epoch_must_end` if this node cannot confirm durability, in which case the next grant determines whether the
    /// round survives.
    [[nodiscard]] Result<void> wait_durable(SegmentNumber segment, Round round);
    /// Returns the first error that occurred here or was passed to fail(). After an error, the node decides no more
    /// rounds.
    [[nodiscard]] Result<void> check();
    /// Records a fatal error and passes it to the callback once. No round is reported as durable afterwards.
    void fail(const Error& error);

private:
    struct Watched {
        std::unique_ptr<Segment> segment;
        std::uint64_t slots_to_write_again = 0;
        /// Maps the segment's records; twice their size, to allow for growth.
        std::optional<MappedTail> records;
        std::optional<std::uint64_t> quick_slots{};  ///< the slot count covered by our last sync, if it was fast
    };
    struct Request {
        SegmentNumber segment;
        Round round;
        std::shared_ptr<std::optional<Round>> outcome;  ///< set by wait_durable(); if null, the callback is used
    };
    [[nodiscard]] bool expects_quick_sync(SegmentNumber segment) const;
    void run();
    /// Serves all pending requests for one segment with a single sync, on the calling thread.
    void answer(std::unique_lock<Mutex>& lock);
    /// Returns the last round known to be durable.
    /// @param decided  a round that this node knows was decided
    [[nodiscard]] Result<Round> sync(Watched& watched, Round decided);

    FileSystem& files_;
    const LedgerFile& ledger_;
    DurableCallback callback_;
    SyncTookCallback took_;
    std::atomic<bool> failed_{false};
    Mutex mutex_;
    Condition asked_;    ///< wakes the thread when requests are pending
    Condition changed_;  ///< wakes callers of wait_durable()
    bool stop_ = false;
    bool busy_ = false;  ///< a thread is in answer()
    std::chrono::steady_clock::time_point may_stall_until_{};
    std::deque<Request> requests_;
    std::map<SegmentNumber, std::shared_ptr<Watched>> watched_;
    std::pair<SegmentNumber, Round> previous_;  ///< the segment before the newest one, and its last round
    std::optional<Error> error_;
    Thread thread_;  ///< declared last because it uses the other members
};

}  // namespace anel
