// All durable rounds of a ledger, by their numbers: those up to a checkpoint from the index, and the later ones from
// the journal. It only reads, and needs no node.
//
// A word in each segment says how far it is durable at least. The page cache may have lost newer values, so records
// that follow may be acked, too. They count once this reader has synced them and found them on the disk itself.
//
// A ring on the other side of a shared folder has another boot id, like a ring before a restart of the machine. But its
// words go on changing, and from then on they alone count.
//
// In a replica all decided rounds count, because they are durable in the replicated log. After a power cut the folder may
// end before what its readers were given, until its node has read the log again.
#pragma once

#include <deque>
#include <memory>

#include "ring/ledger/journal/round_index.hpp"
#include "ring/services/reading/opened_ledger.hpp"

namespace anel {

/// How far a reader reads. Only a reader that delivers no messages may go beyond what is durable.
enum class Reach { durable, decided };

/// What a refresh goes by. The words are enough to keep up with a running ring, and cost no I/O.
enum class Evidence { words, records };

class DurableRounds {
public:
    /// @param files  outlives this
    DurableRounds(FileSystem& files, OpenedLedger opened, Reach reach = Reach::durable)
        : opened_{std::move(opened)}, view_{opened_.view(files)}, reach_{reach} {}
    DurableRounds(const DurableRounds&) = delete;
    DurableRounds& operator=(const DurableRounds&) = delete;
    ~DurableRounds() = default;

    /// Takes in the rounds that have become durable. `ledger_damaged`, `modified_externally`, `io_failed`.
    [[nodiscard]] Result<void> refresh(Evidence evidence = Evidence::records);
    /// Whether this object's state may be invalid, so that the folder has to be opened anew: it was restored or
    /// adopted, or the journal was trimmed beyond the last refresh.
    [[nodiscard]] bool is_stale();
    /// The boot of a kernel that has made more rounds durable since the last refresh, which our maps and caches do not
    /// show.
    /// The folder has to be opened anew then. None: there is no such kernel, or nothing new.
    [[nodiscard]] std::optional<BootId> remote_writer() const;

    [[nodiscard]] const OpenedLedger& ledger() const { return opened_; }
    [[nodiscard]] const OutputReader& output() const { return opened_.output; }
    [[nodiscard]] Round last_round() const { return last_.round; }
    [[nodiscard]] Sequence last_sequence() const { return last_.last(); }
    /// The offset of the output up to which its bytes are final. The last round's may still be on their way. None:
    /// the page cache may have lost some of them, and no node has repaired that yet.
    [[nodiscard]] Result<std::optional<std::uint64_t>> text_end();
    /// Whether other readers may have been given more than the last refresh has found. That holds for a replica, and
    /// while a grant has yet to say how many records count.
    [[nodiscard]] Result<bool> may_be_behind();
    /// Makes sure that this folder keeps all rounds so far through a power cut. Only a replica may need a sync for that.
    [[nodiscard]] Result<void> make_durable_here();

    /// The file of the output that has this round, and its last round so far.
    [[nodiscard]] const OutputFile& file_of(Round round) const { return output().manifest().with_round(round); }
    [[nodiscard]] Round last_round_of(const OutputFile& file) const;
    /// The latest round that is known, without the index, to come before this message.
    [[nodiscard]] Round round_before(Sequence sequence) const {
        return !recent_.empty() && sequence >= recent_.front().first ? last_indexed() : Round{};
    }
    /// The first round from `from` to `to` whose entry is intact; none: there is no such round.
    [[nodiscard]] Result<std::optional<IndexEntry>> first_intact(Round from, Round to);
    /// The round's text as the journal has it, if the ring will still write it to the output: its holder may be paused
    /// between the two writes, and the page cache may have lost any text since the checkpoint. Valid until the next
    /// call. None: somebody has changed or removed the text. @param found  what the output has in its place
    [[nodiscard]] Result<std::optional<std::string_view>> unwritten_text(Round round, BytesView found);
    /// Closes rotated files and their index: a removed file takes space for as long as somebody has it open.
    void close_files();

private:
    [[nodiscard]] Result<void> sync(const Segment& segment);
    [[nodiscard]] Result<void> begin_at_checkpoint();
    /// `try_again`: the journal was trimmed meanwhile.
    [[nodiscard]] Result<void> tail_journal(Evidence evidence);
    /// How many slots of the newest segment this reader may take.
    [[nodiscard]] Result<std::uint64_t> readable_slots(Evidence evidence);
    [[nodiscard]] Result<void> take_slots(Segment& segment, std::uint64_t slots);
    [[nodiscard]] Result<void> forget_indexed();
    /// The last round that has to be looked up in the index.
    [[nodiscard]] Round last_indexed() const { return {last_.round.value - recent_.size()}; }

    OpenedLedger opened_;
    LedgerView view_;
    Reach reach_;
    std::unique_ptr<Segment> newest_;
    std::unique_ptr<Segment> older_;      ///< the last one that unwritten_text() has needed
    std::uint64_t checked_text_end_ = 0;  ///< text_end() has found all text before this offset
    std::deque<IndexEntry> recent_;       ///< from the journal, up to the last durable round
    std::size_t forget_at_ = 0;           ///< when `recent_` is this long, its older part is left to the index
    IndexEntry last_{.first = {1}, .rising_from = {}, .round = {}};
    OutputFile index_file_;  ///< the file that was asked for last
    std::optional<IndexReader> index_;
    Bytes record_;
};

}  // namespace anel
