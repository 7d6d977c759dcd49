// Makes decided rounds durable, mostly on a thread of its own. While one sync runs, further requests wait, and then
// the next one answers them all.
//
// Linux reports a failed write-back only to descriptors that were open at that time, and only once to each. So this
// class has a descriptor of its own for each segment. Records that may have been written before that descriptor was
// opened are written again through it, with the same bytes, and read back from the disk before its first sync counts.
//
// A sync leaves the segment's first page alone. Its two words change with each round, so an fdatasync would write them
// each time, which made a sync of one small round a third longer. Nothing needs them on the disk, because the records
// count. (Where the pages of memory are larger than 8 KiB, the words share one with the first records, and are written
// with each sync.)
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

/// Reports the last durable round, or an error after which nothing is durable. It is called by the thread that synced:
/// the sync thread, the checkpoint thread, or the caller of SyncThread::request().
using DurableCallback = std::function<void(tl::expected<Round, Error>)>;
/// How long one sync of a segment took. Called in the same way, never by two threads at once.
using SyncTookCallback = std::function<void(std::chrono::microseconds)>;

class SyncThread {
public:
    SyncThread(FileSystem& files, const LedgerFile& ledger, DurableCallback callback, SyncTookCallback took);
    SyncThread(const SyncThread&) = delete;
    SyncThread& operator=(const SyncThread&) = delete;
    ~SyncThread();  ///< waits for the sync that runs; further requests are dropped

    /// Takes over a descriptor of the segment that nothing else uses.
    /// @param slots_to_write_again  slots whose records may have been written before it was opened
    void watch(std::unique_ptr<Segment> segment, std::uint64_t slots_to_write_again);
    /// Forgets the segments before `next`. The rounds that it continues are durable, and any others are lost.
    /// @return what keeps them open. The last close of a removed file may take long, so the caller chooses the thread.
    [[nodiscard]] std::vector<std::shared_ptr<void>> forget_before(const Segment& next);

    /// Reports through the callback when `round` is durable.
    /// @param may_wait  this call may do the sync itself, if expects_quick_sync(). For a small round
    ///                  that takes half as long as waking this thread and being woken by it.
    void request(SegmentNumber segment, Round round, bool may_wait);
    /// Waits until `round` is durable. `sync_failed`, `ledger_damaged`, `io_failed`. `fenced`: this node cannot vouch
    /// for it, and the next grant will say whether it counts.
    [[nodiscard]] Result<void> wait_durable(SegmentNumber segment, Round round);
    /// The error that happened here or was passed to fail(). After one, this node decides nothing more.
    [[nodiscard]] Result<void> check();
    /// Takes an error, also one of the checkpoint thread. The callback gets it once; nothing is reported durable after
    /// that.
    void fail(const Error& error);

private:
    struct Watched {
        std::unique_ptr<Segment> segment;
        std::uint64_t slots_to_write_again = 0;
        std::optional<MappedTail> records;           ///< the segment's records, and as many bytes again to grow into
        std::optional<std::uint64_t> quick_slots{};  ///< that the last sync here covered, if it was quick
    };
    struct Request {
        SegmentNumber segment;
        Round round;
        std::shared_ptr<std::optional<Round>> outcome;  ///< for wait_durable(); null: the callback gets it
    };
    [[nodiscard]] bool expects_quick_sync(SegmentNumber segment) const;
    void run();
    /// Answers all requests of one segment by one sync, on the thread that calls.
    void answer(std::unique_lock<Mutex>& lock);
    /// @param decided  a round that this node has seen decided   @return the last round that is known to be durable
    [[nodiscard]] Result<Round> sync(Watched& watched, Round decided);

    FileSystem& files_;
    const LedgerFile& ledger_;
    DurableCallback callback_;
    SyncTookCallback took_;
    std::atomic<bool> failed_{false};
    Mutex mutex_;
    Condition asked_;    ///< for the thread: there are requests and nobody answers them
    Condition changed_;  ///< for callers of wait_durable()
    bool stop_ = false;
    bool busy_ = false;  ///< a thread is in answer()
    std::chrono::steady_clock::time_point may_stall_until_{};
    std::deque<Request> requests_;
    std::map<SegmentNumber, std::shared_ptr<Watched>> watched_;
    std::pair<SegmentNumber, Round> previous_;  ///< the segment before the newest one, and its last round
    std::optional<Error> error_;
    Thread thread_;  ///< last, so that it starts after all other members are ready
};

}  // namespace anel
