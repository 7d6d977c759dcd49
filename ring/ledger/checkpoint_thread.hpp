// Writes checkpoints on a background thread. The thread also closes segments, because closing the last descriptor of a
// deleted file frees its blocks, which is slow.
//
// For each checkpoint, the thread waits until the round is durable and scans the journal from the previous checkpoint.
// It rewrites any text that output.txt may be missing, reads back pages that a failed write may have affected, and
// syncs the file. Finally, it writes the index and the checkpoint, and deletes obsolete files.
#pragma once

#include "ring/ledger/index/round_index.hpp"
#include "ring/ledger/journal/sync_thread.hpp"
#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {

class CheckpointThread {
public:
    /// How often the thread checks whether it can close rotated output files.
    static constexpr std::chrono::seconds check_interval{1};
    /// @param output  a writer that only this thread uses
    CheckpointThread(const LedgerView& view, SyncThread& sync, OutputWriter output);
    CheckpointThread(const CheckpointThread&) = delete;
    CheckpointThread& operator=(const CheckpointThread&) = delete;
    ~CheckpointThread();

    /// Switches to a new output file. No other thread may use `output`.
    void take_output(OutputWriter output);
    /// Schedules a rewrite of the text that was written before this thread opened the new file (see
    /// OutputWriter::opened_before). The next checkpoint would also rewrite it, but the file may have been rotated by
    /// then, and log shippers treat a modified rotated file as new.
    /// @param newest  the segment that contains the last affected round
    void begin_catch_up(SegmentNumber newest);
    /// Schedules a checkpoint, replacing any that has not started yet.
    void begin(SegmentNumber segment, Snapshot snapshot);
    /// Closes a segment in the background. `segment` is any object that owns its descriptor.
    void close(std::shared_ptr<void> segment);
    /// Waits until the thread is idle. Used by tests.
    void wait_idle();

private:
    struct Job {
        SegmentNumber segment;  ///< the segment that contains the snapshot's round
        Snapshot snapshot;
    };
    /// The state of a scan through the journal.
    struct Walk {
        JournalWalk journal;
        Segment* segment = nullptr;
        Position position{};
        std::vector<TextSum> text{};  ///< checksums of the rounds and filler scanned so far
        std::vector<TextSum> gaps{};  ///< checksums of the gaps, to be stored in the checkpoint
        IndexWriter index{};
        IndexEntry entry{};  ///< the index entry of the round at `position`
    };
    void run();
    [[nodiscard]] bool has_work() const {
        return waiting_ || catch_up_in_ || !unneeded_.empty() || !newer_outputs_.empty();
    }
    Result<void> catch_up(SegmentNumber newest);
    /// Closes rotated files that no longer need syncing, because they were deleted or a checkpoint covers them.
    void close_rotated();
    /// Fails with `modified_externally` if the checkpoint folder was moved or replaced.
    Result<void> check_folder() const;
    /// Verifies the end of output.txt against the journal and the previous checkpoint, so that the new checkpoint
    /// cannot record modified text as valid. Fails with `modified_externally` on a mismatch. Rotated files are checked
    /// only by readers and by verification, since damage to old text must not block new writes.
    Result<void> check_tail(const Walk& walk, const std::optional<CheckpointMark>& previous);
    /// Reads back any text that an unreported write error could have affected (see OutputWriter::is_suspect). Returns
    /// true if the text on disk matches its checksums.
    Result<bool> is_stored(const Walk& walk);
    /// Syncs the text of the scanned rounds, first repairing it if is_stored() finds a mismatch. May fail with
    /// `sync_failed`.
    Result<void> store_text(const Walk& walk, const std::optional<CheckpointMark>& previous);
    Result<void> write(Job& job);
    /// Completes write() after the scan. Consumes the snapshot, unless it fails with `try_again`.
    Result<void> finish(const Walk& walk, const std::optional<CheckpointMark>& previous, Snapshot& snapshot);
    /// Scans from the previous checkpoint to `round`. Fails with `try_again` if part of the journal is gone, usually
    /// because another node has written a newer checkpoint.
    Result<Walk> walk_to(Round round, const std::optional<CheckpointMark>& previous);
    Result<Walk> begin_walk(const std::optional<CheckpointMark>& previous);
    Result<void> take_slot(Walk& walk, std::uint64_t slot, Round last);
    Result<void> take_gap(Walk& walk);

    LedgerView view_;
    SyncThread& sync_;
    OutputWriter output_;
    Bytes buffer_;
    ReadAhead ahead_;
    std::uint64_t swept_file_ = 0;  ///< the last output file that needs no trim_waiting_outputs()
    Mutex mutex_;
    Condition changed_;
    std::optional<Job> waiting_;
    std::vector<std::shared_ptr<void>> unneeded_;
    std::vector<OutputWriter> newer_outputs_;
    std::optional<SegmentNumber> catch_up_in_;
    bool busy_ = false;
    bool stop_ = false;
    Thread thread_;
};

}  // namespace anel
