// Makes checkpoints on a thread of its own, because that takes long. It also closes segments: the last close of a
// removed one frees its space, which takes long as well.
//
// A checkpoint has these steps: wait until the round is durable, walk through the journal since the previous
// checkpoint, write again what output.txt may lack, read back what a failed write may have affected, sync output.txt,
// write the index, make the checkpoint, remove what it makes obsolete.
#pragma once

#include "ring/ledger/journal/round_index.hpp"
#include "ring/ledger/journal/sync_thread.hpp"
#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {

class CheckpointThread {
public:
    /// While this thread has rotated files of the output open, it checks this often whether it can close them.
    static constexpr std::chrono::seconds check_interval{1};
    /// @param output  opened for this thread alone
    CheckpointThread(const LedgerView& view, SyncThread& sync, OutputWriter output);
    CheckpointThread(const CheckpointThread&) = delete;
    CheckpointThread& operator=(const CheckpointThread&) = delete;
    ~CheckpointThread();

    /// The output continues in a new file. `output` was just opened for this thread alone.
    void take_output(OutputWriter output);
    /// Soon writes again the text that was written before this thread had the new file open
    /// (OutputWriter::opened_before).
    /// The next checkpoint would do so, too, but by then the file may be rotated, and other programs would treat it as
    /// new.
    /// @param newest  the segment that has the last of those rounds
    void begin_catch_up(SegmentNumber newest);
    /// Makes a checkpoint soon. If one still waits, this one replaces it.
    void begin(SegmentNumber segment, Snapshot snapshot);
    /// Closes a segment soon. @param segment  whatever owns a descriptor of it
    void close(std::shared_ptr<void> segment);
    /// Waits until nothing is under way (tests).
    void wait_idle();

private:
    struct Job {
        SegmentNumber segment;  ///< which holds the round
        Snapshot snapshot;
    };
    /// How far a walk through the journal has come.
    struct Walk {
        JournalWalk journal;
        Segment* segment = nullptr;
        Position position{};
        std::vector<TextSum> text{};  ///< of the rounds and the filler on the way
        std::vector<TextSum> gaps{};  ///< for the checkpoint
        IndexWriter index{};
        IndexEntry entry{};  ///< of the round at `position`
    };
    void run();
    [[nodiscard]] bool has_work() const {
        return waiting_ || catch_up_in_ || !unneeded_.empty() || !newer_outputs_.empty();
    }
    [[nodiscard]] Result<void> catch_up(SegmentNumber newest);
    /// Closes the files that a checkpoint covers, perhaps another node's, and those that were removed.
    void close_rotated();
    /// Checks that the folder of checkpoints was not moved or replaced. `modified_externally`.
    [[nodiscard]] Result<void> check_folder() const;
    /// Compares the end of output.txt with the records and with the previous checkpoint. A difference is
    /// `modified_externally`, because after the checkpoint a start would accept the changed text as the ring's own.
    /// Rotated files are left to readers and audits: whatever happens to old text must not stop new writes.
    [[nodiscard]] Result<void> check_tail(const Walk& walk, const std::optional<CheckpointMark>& previous);
    [[nodiscard]] Result<std::optional<std::uint32_t>> crc_of_output(const ByteRange& bytes);
    /// Whether the disk has the suspect text of this walk (OutputWriter::is_suspect).
    [[nodiscard]] Result<bool> is_stored(const Walk& walk);
    /// Makes the text of this walk durable, and checks that on the disk where a sync proves nothing. `sync_failed`.
    [[nodiscard]] Result<void> store_text(const Walk& walk, const std::optional<CheckpointMark>& previous);
    [[nodiscard]] Result<void> write(Job& job);
    /// The steps of write() that follow the walk. It consumes the snapshot, unless it fails with `try_again`.
    [[nodiscard]] Result<void> finish(const Walk& walk, const std::optional<CheckpointMark>& previous,
                                      Snapshot& snapshot);
    /// Walks from the previous checkpoint to `round`. `try_again`: a part of the journal is gone, usually because another
    /// node made a newer checkpoint meanwhile.
    [[nodiscard]] Result<Walk> walk_to(Round round, const std::optional<CheckpointMark>& previous);
    [[nodiscard]] Result<Walk> begin_walk(const std::optional<CheckpointMark>& previous);
    [[nodiscard]] Result<void> take_slot(Walk& walk, std::uint64_t slot, Round last);
    [[nodiscard]] Result<void> take_gap(Walk& walk);

    LedgerView view_;
    SyncThread& sync_;
    OutputWriter output_;
    Bytes buffer_;
    ReadAhead ahead_;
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
