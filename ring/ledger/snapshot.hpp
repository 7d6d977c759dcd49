// A consistent view of a ledger, for the tools that verify, heal, copy or repair it. The ring may be running.
//
// A round's checksum is in the index up to the checkpoint, and in the journal after it. Text that belongs to no round
// has its checksum in the checkpoint, or is the padding before a segment. A snapshot joins these sources. It holds the
// journal's files open, so they stay readable after the ring has trimmed them.
//
// All functions can fail with `io_failed`. Those that read the journal fail with `ledger_damaged` or `sync_failed` when
// they reach a damaged record, after they have visited what precedes it.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "ring/ledger/index/text_sums.hpp"
#include "ring/ledger/opened_ledger.hpp"

namespace anel {

/// A round that is still in the journal.
struct JournalRound {
    const Record& record;
    const IndexEntry& entry;
    const OutputFile& file;
    const Position& end;
};

/// Each callback is optional. A walk ends with the first error that one of them returns.
struct JournalVisitor {
    /// Called before a segment's padding and rounds, with the number of those rounds.
    std::function<Result<void>(Segment&, std::uint64_t rounds)> segment{};
    std::function<Result<void>(std::string_view text, std::uint64_t offset, const OutputFile&)> padding{};
    std::function<Result<void>(const JournalRound&)> round{};
    /// Lets the walk go on after a damaged record that was durable, by supplying a replacement.
    std::function<Result<Record>(const Segment&, const Position& before, const Error& damage)> damaged{};
};

class LedgerSnapshot {
public:
    /// Takes a snapshot of all decided rounds, and starts over if the ring trims the journal or rotates the output
    /// meanwhile. `view` and `output` must outlive it.
    /// Also fails like find_untrimmed_journal(), Segment::open() or OutputReader::open_up_to().
    static Result<LedgerSnapshot> take(const LedgerView& view, OutputReader& output);
    /// Like the above, but the snapshot keeps the ledger.
    static Result<LedgerSnapshot> take(OpenedLedger ledger);
    /// Creates a snapshot that ends with a checkpoint, for a ledger whose journal cannot be used.
    LedgerSnapshot(const LedgerView& view, OutputReader& output, std::optional<CheckpointMark> mark);

    /// Leaves out the rounds that are not on disk yet, which a power cut could undo.
    Result<void> keep_durable_rounds();
    /// Leaves out the rounds after `last`, which must not precede the newest segment.
    void keep_rounds_up_to(Round last);

    [[nodiscard]] const LedgerView& view() const { return view_; }
    [[nodiscard]] const DataFolder& folders() const { return view_.folders; }
    [[nodiscard]] OutputReader& output() const { return *output_; }
    /// All zeros if there is no checkpoint yet.
    [[nodiscard]] const CheckpointMark& mark() const { return mark_; }
    [[nodiscard]] bool has_checkpoint() const { return has_checkpoint_; }
    /// Reads the sessions at mark(). If they are damaged, returns an older checkpoint, if there is one.
    /// Also fails like newest_checkpoint().
    Result<std::optional<Checkpoint>> checkpoint() const;

    /// The position before the journal's first padding or round.
    [[nodiscard]] const Position& journal_begin() const { return journal_begin_; }
    /// The position after the last round.
    Result<Position> end() const;
    /// 0 if there is no segment yet.
    [[nodiscard]] SegmentNumber newest_segment() const;
    /// Whether the machine has rebooted since the last epoch began, so that unsynced text may be lost.
    [[nodiscard]] bool is_after_reboot() const;
    /// Ends with the file of the last round, which may not have been renamed to output.txt yet.
    [[nodiscard]] Manifest manifest() const;

    enum class From { journal_begin, checkpoint };
    /// Visits what the journal says that the output must contain, in order.
    Result<void> walk_journal(const JournalVisitor& visitor, From from = From::journal_begin) const;
    /// Returns where an output file ends, or `limit` if that comes first.
    [[nodiscard]] TextEnd end_of(const OutputFile& file, const TextEnd& limit) const;
    /// Visits the checksums of one output file up to `until`, without reading any text. See walk_index().
    /// @param from  the end of a round; the parts before it are skipped
    Result<void> for_each_part(const OutputFile& file, const TextEnd& until, const IndexVisitor& visitor,
                               const TextEnd& from = {}) const;
    /// Returns the first intact entry in [from, to] as readers see it, if any.
    Result<std::optional<IndexEntry>> first_intact(Round from, Round to) const;
    /// Returns a round's entry according to the journal alone, if that has an intact one.
    [[nodiscard]] std::optional<IndexEntry> journal_entry(Round round) const;
    /// Like journal_entry() for the last round, but reads only that round's header.
    Result<std::optional<IndexEntry>> last_entry() const;

    /// Closes the rotated files and their indexes. They are reopened on demand.
    void close_rotated_files() const;
    /// Lets the ring reuse the journal's files. Afterwards, the snapshot has only what precedes journal_begin().
    void close_journal();

    // The files that the snapshot holds open, because the ring may delete them before a copy is made.
    [[nodiscard]] const File& checkpoint_file() const { return checkpoint_; }
    [[nodiscard]] const File& newest_index() const { return newest_index_; }

private:
    static Result<LedgerSnapshot> try_to_take(const LedgerView& view, OutputReader& output);
    Result<void> hold_newest_file();
    Result<std::uint64_t> slots_of(const Segment& segment) const;
    Result<void> walk_segment(Segment& segment, const JournalVisitor& visitor, Round after, IndexEntry& entry) const;
    [[nodiscard]] IndexEntry entry_after(IndexEntry before, const RecordHeader& header) const;
    Result<void> load_entries() const;
    Result<void> for_each_recent_part(const ByteRange& text, const IndexVisitor& visitor) const;

    std::unique_ptr<OpenedLedger> own_;  ///< null if the caller owns the ledger
    LedgerView view_;
    OutputReader* output_;
    CheckpointMark mark_;
    bool has_checkpoint_;
    File checkpoint_;
    std::vector<std::unique_ptr<Segment>> segments_;
    Result<std::uint64_t> newest_slots_ = 0;
    Position journal_begin_;
    File newest_index_;  ///< the index of output.txt
    mutable IndexLookup index_;
    mutable std::vector<IndexEntry> entries_;      ///< of the journal's rounds, as far as they are intact
    mutable std::optional<Result<void>> loading_;  ///< how the reading of `entries_` has ended
};

}  // namespace anel
