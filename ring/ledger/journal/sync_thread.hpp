// Makes decided rounds durable, usually on a background thread. Requests that arrive during a sync are all served by
// the next one.
//
// Linux reports a failed write-back only to descriptors that were open at the time, and only once to each. This class
// therefore keeps its own descriptor for each segment. If a record may have been written before that descriptor was
// opened, the first sync rewrites the record and reads it back from disk.
//
// Syncs skip the segment's first page. That page holds counters that change with every round, and including it made
// small syncs about a third slower. The counters do not need to be durable, because recovery relies on the records.
// (With memory pages larger than 8 KiB, the counters share a page with the first records and are written anyway.)
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <vector>

#include "ring/ledger/journal/segment.hpp"
#include "ring/ledger/ledger_file.hpp"

namespace anel {

/// Called with the last durable round, or with a fatal error. It may run on the sync thread, on the checkpoint thread,
/// or inside SyncThread::request().
using DurableCallback = std::function<void(std::expected<Round, Error>)>;
/// Receives the duration of each segment sync. It runs on the syncing thread, and is never called concurrently.
using SyncTookCallback = std::function<void(std::chrono::microseconds)>;

class SyncThread {
public:
    SyncThread(const LedgerFile& ledger, DurableCallback callback, SyncTookCallback took);
    SyncThread(const SyncThread&) = delete;
    SyncThread& operator=(const SyncThread&) = delete;
    ~SyncThread();  ///< waits for the current sync and drops pending requests

    /// Takes ownership of a segment that was opened exclusively for this thread.
    /// @param slots_to_write_again  the number of records that may have been written before it was opened
    void watch(std::unique_ptr<Segment> segment, std::uint64_t slots_to_write_again);
    /// Stops watching the segments before `next`. Their rounds are durable up to `next.base_round()`, and any later
    /// rounds in them have been discarded.
    /// @return objects that keep the segments open. Closing a deleted file can be slow, so the caller decides which
    ///     thread destroys them.
    [[nodiscard]] std::vector<std::shared_ptr<void>> forget_before(const Segment& next);

    /// Invokes the callback once `round` is durable.
    /// @param may_wait  allows syncing on the calling thread if expects_quick_sync() is true. For a small round, this
    /// takes half as long as a round trip through the sync thread.
    void request(SegmentNumber segment, Round round, bool may_wait);
    /// Blocks until `round` is durable. Fails with `sync_failed`, `ledger_damaged` or `io_failed`. Fails with
    /// `epoch_must_end` if this node cannot confirm that the round is durable. The round is then either kept or
    /// discarded when the next epoch starts.
    /// Once any error has occurred, fails like check().
    Result<void> wait_durable(SegmentNumber segment, Round round);
    /// Returns the first error that occurred here or was passed to fail(). After an error, the node decides no more
    /// rounds.
    /// Fails with `sync_failed`, `io_failed`, `disk_full`, `ledger_damaged` or `modified_externally`. The checkpoint
    /// thread can also pass on `unsupported` or `folder_unusable`.
    Result<void> check();
    /// Records a fatal error and passes it to the callback once. No round is reported as durable afterwards.
    void fail(const Error& error);

private:
    struct Watched {
        std::unique_ptr<Segment> segment;
        std::uint64_t slots_to_write_again = 0;
        /// A memory mapping of the records. It is created at twice the file's size, so that it rarely has to be
        /// replaced as the file grows.
        std::optional<MappedTail> records;
        /// The number of durable slots after our last sync. Unset if that sync was slow.
        std::optional<std::uint64_t> quick_slots{};
    };
    struct Request {
        SegmentNumber segment;
        Round round;
        /// Receives the result for wait_durable(). If null, the result goes to the callback.
        std::shared_ptr<std::optional<Round>> outcome;
    };
    [[nodiscard]] bool expects_quick_sync(SegmentNumber segment) const;
    void run();
    /// Serves all pending requests for one segment with a single sync, on the calling thread.
    void answer(std::unique_lock<Mutex>& lock);
    /// Returns the last round known to be durable.
    /// @param decided  a round that this node knows was decided
    Result<Round> sync(Watched& watched, Round decided);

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
