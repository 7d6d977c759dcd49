// Restores missing output text from the journal. The output is synced only at checkpoints, so a power cut can lose any
// text written since the last one. A holder may also die after writing its record but before writing its text.
//
// Several nodes (candidates) may try to start the next epoch at once, and they may disagree about which round is the
// last. A candidate must not write the text of a round that another might discard. For example, node 1 seals segment 8
// and counts 6 records. Then a paused holder resumes and writes a seventh, and node 2 counts 7. Whichever node creates
// segment 9 decides which count is final, so node 2 may write the seventh round's text only after winning that race.
#pragma once

#include <functional>

#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {

using WarningCallback = std::function<void(const std::string&)>;

/// Call inspect() at startup. FileLedger::grant() then calls the three recover_*() functions in the order in which they
/// are declared.
class OutputRecovery {
public:
    OutputRecovery(const LedgerView& view, OutputWriter& output, const WarningCallback& warn)
        : view_{view}, output_{output}, warn_{warn} {}

    /// Compares the output with the journal, to find out whether the next grant must check all unsynced text.
    Result<void> inspect(Segment& newest);
    /// Whether the output may still need repair, because inspect() found that text is missing or that the machine has
    /// rebooted.
    [[nodiscard]] bool may_lack_text() const { return may_lack_text_; }

    /// If segment `next` starts a new output file, repairs the current output.txt before it is rotated.
    Result<void> recover_previous_file(const Segment& next);
    /// Writes any missing text for the rounds that all candidates will keep. These end at slot `agreed` in the sealed
    /// segment `last`.
    /// @param slots  the number of records that this candidate counted
    Result<void> recover_agreed_text(Segment& last, std::uint64_t agreed, std::uint64_t slots);
    /// Writes the text of the slots after `agreed`. Call this only after creating the next segment, because until then
    /// another candidate could discard those rounds.
    Result<void> recover_last_text(Segment& last, std::uint64_t agreed, std::uint64_t slots);

    /// Fails with `modified_externally` if the last text up to round `end` in segment `last` is not in its place. A file
    /// that is too long then has an insertion, which the operator can only undo if the ring leaves it alone.
    Result<void> check_not_shifted(SegmentNumber last, Round end);
    /// Saves a copy of text that is about to leave the output, and tells the operator where it is.
    /// @param confirm  see save_discarded_text()
    Result<void> save(const ByteRange& range, const std::function<Result<void>()>& confirm = {});
    /// Writes the text of a round that has just been decided. Saves any other text that has taken its place.
    Result<void> write_first(std::string_view text, std::uint64_t offset);

private:
    /// Like write_first(), but the text has probably been written already.
    Result<void> write_again(const Record& record);
    Result<void> save_if_foreign(std::string_view text, std::uint64_t offset);
    using TextVisitor = std::function<Result<void>(std::string_view text, std::uint64_t offset)>;
    /// Calls `visit` with the expected contents of the output, including padding, from the newest checkpoint through
    /// round `end` in segment `last`.
    Result<void> for_each_text(SegmentNumber last, Round end, const TextVisitor& visit);
    /// Whether the output contains the text of all rounds since the newest checkpoint.
    Result<bool> has_all_text(Segment& newest);
    /// Writes any text that is missing between the newest checkpoint and round `end` in segment `last`.
    Result<void> rewrite_output(SegmentNumber last, Round end);

    LedgerView view_;
    OutputWriter& output_;
    const WarningCallback& warn_;
    bool may_lack_text_ = false;
};

}  // namespace anel
