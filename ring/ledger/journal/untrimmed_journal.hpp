// The part of the journal that is still there: from the segment that the newest checkpoint needs up to the newest one.
#pragma once

#include "ring/ledger/journal/checkpoint_file.hpp"
#include "ring/ledger/journal/ledger_file.hpp"
#include "ring/ledger/journal/segment.hpp"

namespace anel {

/// Everything needed to read a ledger.
struct LedgerView {
    FileSystem& files;
    const Folders& folders;
    const LedgerFile& file;
    BootId boot;
    [[nodiscard]] LedgerId id() const { return file.identity().id; }
    [[nodiscard]] Result<std::optional<CheckpointMark>> newest_mark() const;
    /// Whether the newest checkpoint no longer needs this segment. Its name is then gone, or soon will be.
    [[nodiscard]] Result<bool> is_trimmed(SegmentNumber number) const;

    /// Opens a segment by its number. None: there is no such file, or it does not count any more.
    ///
    /// For example, node 1 wants to make segment 9 and is paused. Node 2 makes segment 9, the ring continues, and a
    /// checkpoint that needs only segment 12 onwards removes 9. Now node 1 resumes and makes a segment 9, because the
    /// number is free again. The checkpoint tells every node, node 1 included, that this file does not count.
    [[nodiscard]] Result<std::unique_ptr<Segment>> open_segment(SegmentNumber number, Access access) const;
};

struct UntrimmedJournal {
    std::optional<CheckpointMark> mark;
    SegmentNumber lowest;  ///< the first one that the checkpoint needs; 1 without a checkpoint
    SegmentNumber newest;  ///< 0: no segment was ever made
};

/// `ledger_damaged` if a segment is missing; the text says which, and what to do.
[[nodiscard]] Result<UntrimmedJournal> find_untrimmed_journal(const LedgerView& view);

/// The error for a missing segment that no checkpoint covers.
[[nodiscard]] tl::unexpected<Error> missing_segment(const Folders& folders, SegmentNumber number);

/// Goes through the segments in order, the oldest first. A segment's successor has the final count of its rounds, so
/// the walk opens each successor before it hands out a segment.
class JournalWalk {
public:
    JournalWalk(const LedgerView& view, SegmentNumber first) : view_{view}, next_{first} {}
    /// The next segment, for reading; nullptr after the newest. `try_again`: the journal was trimmed here meanwhile.
    [[nodiscard]] Result<Segment*> next();
    /// The segment that next() returned last had no successor.
    [[nodiscard]] bool at_newest() const { return at_newest_; }
    /// Hands over the segment that next() returned last, so that it stays open when the walk moves on.
    [[nodiscard]] std::unique_ptr<Segment> take() { return std::move(segment_); }

private:
    LedgerView view_;
    SegmentNumber next_;
    std::unique_ptr<Segment> segment_;
    std::unique_ptr<Segment> successor_;
    bool at_newest_ = false;
};

}  // namespace anel
