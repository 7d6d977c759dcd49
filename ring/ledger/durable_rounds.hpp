// Looks up durable rounds by number. Rounds up to the checkpoint come from the index, and newer ones from the journal.
// This needs neither write access nor a running node.
//
// A segment's durable counter is only a lower bound. An update to the counter can be lost in a crash, so records beyond
// it may also have been acked. The reader accepts those records once it has synced them and read them back from disk.
//
// If a segment's boot id differs from ours, either the machine has rebooted or the ring runs on another host or VM that
// shares the folder. If the counters keep changing, the reader assumes the latter and relies on the counters alone.
//
// In a replica, all decided rounds are readable, because they are durable in the replicated log. After a power cut, the
// replica may be behind its readers until its node has caught up.
#pragma once

#include <deque>
#include <memory>

#include "ring/ledger/index/round_index.hpp"
#include "ring/ledger/opened_ledger.hpp"

namespace anel {

/// Limits which rounds are visible. `decided` includes unsynced rounds that could still be lost, so never use it to
/// deliver messages.
enum class ReadLevel { durable, decided };

/// Selects how a refresh finds new rounds. Reading the segment's counters needs no I/O, and is enough while the ring is
/// running. Scanning the records also finds rounds that the counters have missed.
enum class Evidence { counters, records };

/// All functions can fail with `io_failed`. Those that read the journal or the output can also fail like
/// LedgerView::open_segment(), Segment::read() or OutputReader::read().
class DurableRounds {
public:
    DurableRounds(OpenedLedger opened, ReadLevel read_level = ReadLevel::durable)
        : opened_{std::move(opened)}, view_{opened_.view()}, read_level_{read_level} {}
    DurableRounds(const DurableRounds&) = delete;
    DurableRounds& operator=(const DurableRounds&) = delete;
    ~DurableRounds() = default;

    /// Loads newly durable rounds. Fails with `ledger_damaged`, `modified_externally` or `io_failed`.
    /// Also fails like OutputReader::open_up_to().
    Result<void> refresh(Evidence evidence = Evidence::records);
    /// Whether the folder must be reopened, because the ledger was replaced or the segment that we were reading has
    /// been deleted.
    [[nodiscard]] bool is_stale();
    /// Checks whether another host or VM has synced rounds that are not visible through our open files. If so, returns
    /// that host's boot id. The caller must then reopen the folder.
    [[nodiscard]] std::optional<BootId> remote_writer() const;

    [[nodiscard]] const OpenedLedger& ledger() const { return opened_; }
    [[nodiscard]] const OutputReader& output() const { return opened_.output; }
    [[nodiscard]] Round last_round() const { return last_.round; }
    [[nodiscard]] Sequence last_sequence() const { return last_.last(); }
    /// Returns the offset at which the text of the known rounds ends. The last round's text may not be fully written
    /// yet. Returns nullopt if text may have been lost from the page cache and no node has repaired it yet.
    Result<std::optional<std::uint64_t>> text_end();
    /// Whether other readers may have seen more rounds than the last refresh found. This can happen in a replica, or
    /// during an epoch change, before the number of valid records is final.
    Result<bool> may_be_behind();
    /// Ensures that the messages up to `last` survive a power cut in this folder. Only a replica may need a sync.
    Result<void> make_durable_here(Sequence last);

    /// Returns the output file that contains this round.
    [[nodiscard]] const OutputFile& file_of(Round round) const { return output().manifest().with_round(round); }
    [[nodiscard]] Round last_round_of(const OutputFile& file) const;
    /// Returns a round that is known to precede this message, or 0. This gives searches a lower bound without reading
    /// the index.
    [[nodiscard]] Round round_before(Sequence sequence) const {
        return !recent_.empty() && sequence >= recent_.front().first ? last_indexed() : Round{};
    }
    /// Returns the first intact entry in [from, to], if any.
    Result<std::optional<IndexEntry>> first_intact(Round from, Round to);
    /// Returns the round's text from the journal if the ring has yet to write it to the output (see classify_text). The
    /// result is valid until the next call. Returns nullopt if the text was modified or deleted externally.
    /// @param found  the bytes that the output currently has for this round
    Result<std::optional<std::string_view>> unwritten_text(Round round, BytesView found);
    /// Closes rotated files and their indexes, because a deleted file uses disk space for as long as it is open.
    void close_files();

private:
    Result<void> begin_at_checkpoint();
    /// Fails with `try_again` if the journal was trimmed concurrently.
    Result<void> tail_journal(Evidence evidence);
    /// Returns how many slots in the newest segment are safe to read.
    Result<std::uint64_t> readable_slots(Evidence evidence);
    Result<void> take_slots(Segment& segment, std::uint64_t slots);
    Result<void> forget_indexed();
    /// The last round that has to be looked up in the index.
    [[nodiscard]] Round last_indexed() const { return {last_.round.value - recent_.size()}; }

    OpenedLedger opened_;
    LedgerView view_;
    ReadLevel read_level_;
    std::unique_ptr<Segment> newest_;
    std::unique_ptr<Segment> older_;      ///< the segment most recently opened by unwritten_text()
    std::uint64_t checked_text_end_ = 0;  ///< text_end() has verified the output up to this offset
    Sequence synced_;                     ///< make_durable_here() has synced the messages up to this one
    std::deque<IndexEntry> recent_;       ///< entries read from the journal, up to the last durable round
    std::size_t forget_at_ = 0;  ///< when `recent_` reaches this size, entries covered by the index are dropped
    IndexEntry last_{.first = {1}, .rising_from = {}, .round = {}};
    IndexLookup index_;
    Bytes record_;
};

}  // namespace anel
