// Accesses the part of the journal that is still needed, from the latest checkpoint to the newest segment.
//
// All functions can fail with `io_failed`, or with `unsupported` if a file has another format version.
#pragma once

#include "ring/ledger/data_folder.hpp"
#include "ring/ledger/journal/checkpoint_file.hpp"
#include "ring/ledger/journal/segment.hpp"
#include "ring/ledger/ledger_file.hpp"

namespace anel {

/// Everything needed to read a ledger.
struct LedgerView {
    const DataFolder& folders;
    const LedgerFile& file;
    BootId boot;
    [[nodiscard]] LedgerId id() const { return file.identity().id; }
    Result<std::optional<CheckpointMark>> newest_mark() const;
    /// Whether the newest checkpoint has made this segment obsolete. If so, the file has been or will soon be unlinked.
    Result<bool> is_trimmed(SegmentNumber number) const;

    /// Opens a segment by number. Returns null if the file does not exist or is obsolete.
    ///
    /// For example, node 1 is paused just before it creates segment 9. Node 2 creates segment 9 instead, and a later
    /// checkpoint deletes everything before segment 12. Node 1 then resumes and creates another segment 9, because the
    /// name is free again. All nodes, including node 1, ignore that file because it is numbered below the checkpoint's
    /// segment.
    /// Also fails like Segment::open().
    Result<std::unique_ptr<Segment>> open_segment(SegmentNumber number, Access access) const;

    /// Fails with `epoch_must_end` if the journal has had a later segment.
    Result<void> check_is_newest(const Segment& segment) const;
    /// Filters out false alarms from a check of output.txt. If a newer segment exists, other nodes may have changed the
    /// file while this node was paused, so `modified_externally` is converted to `epoch_must_end`. Other results are
    /// returned unchanged.
    Result<void> unless_superseded(const Segment& segment, Result<void> check) const;
};

struct UntrimmedJournal {
    std::optional<CheckpointMark> mark;
    SegmentNumber lowest;  ///< the oldest segment that the checkpoint needs, or 1 without a checkpoint
    SegmentNumber newest;  ///< 0 if no segment has been created yet
};

/// Fails with `ledger_damaged` if a segment is missing.
Result<UntrimmedJournal> find_untrimmed_journal(const LedgerView& view);

/// Returns the error to report when a segment is missing but still needed.
[[nodiscard]] std::unexpected<Error> missing_segment(const Folders& folders, SegmentNumber number);

/// Iterates over the segments, oldest first. A segment's final round count is stored in its successor, so the successor
/// is opened before the segment is returned.
class JournalWalk {
public:
    JournalWalk(const LedgerView& view, SegmentNumber first) : view_{view}, next_{first} {}
    /// Opens the next segment for reading, or returns null at the end of the journal. Fails with `try_again` if it was
    /// just trimmed.
    /// Also fails like Segment::open().
    Result<Segment*> next();
    /// Whether the segment last returned by next() had no successor.
    [[nodiscard]] bool at_newest() const { return at_newest_; }
    /// Transfers ownership of the segment last returned by next(), so that it stays open.
    [[nodiscard]] std::unique_ptr<Segment> take() { return std::move(segment_); }

private:
    LedgerView view_;
    SegmentNumber next_;
    std::unique_ptr<Segment> segment_;
    std::unique_ptr<Segment> successor_;
    bool at_newest_ = false;
};

}  // namespace anel
