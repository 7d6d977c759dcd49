// Restores missing output text from the journal. Text is synced only at checkpoints, so any later text may be lost from
// the page cache. A holder may also die after writing its record but before writing its text.
//
// A candidate must not write the text of a round that another candidate might exclude. For example, node 1 seals
// segment 8 and counts 6 records. Then a paused holder resumes and writes a seventh, and node 2 counts 7. The node that
// links segment 9 determines the count, so node 2 may write the seventh round's text only after it has linked segment 9.
#pragma once

#include <functional>

#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {

/// Call inspect() at startup. A grant then calls the three recover functions, in the order listed here.
class OutputRecovery {
public:
    OutputRecovery(const LedgerView& view, OutputWriter& output) : view_{view}, output_{output} {}

    /// Compares the output with the journal, to find out whether the next grant must check all unsynced text.
    [[nodiscard]] Result<void> inspect(Segment& newest);
    /// Whether inspect() found missing text or a reboot, and this node has not repaired the output yet.
    [[nodiscard]] bool may_lack_text() const { return may_lack_text_; }

    /// If `next` starts a new output file, repairs the previous file before it gets its numbered name.
    [[nodiscard]] Result<void> recover_previous_file(const Segment& next);
    /// Writes the missing text up to slot `agreed` of the sealed segment `last`.
    /// @param slots  the number of records that this candidate counted
    [[nodiscard]] Result<void> recover_agreed_text(Segment& last, std::uint64_t agreed, std::uint64_t slots);
    /// Writes the remaining text. Call this only after the next segment is linked, which makes the count final.
    [[nodiscard]] Result<void> recover_last_text(Segment& last, std::uint64_t agreed, std::uint64_t slots);

private:
    using TextVisitor = std::function<Result<void>(std::string_view text, std::uint64_t offset)>;
    /// Visits all text and filler after the newest checkpoint, up to round `end` in segment `last`.
    [[nodiscard]] Result<void> for_each_text(SegmentNumber last, Round end, const TextVisitor& visit);
    /// Whether the output contains the text of all rounds since the newest checkpoint.
    [[nodiscard]] Result<bool> has_all_text(Segment& newest);
    /// Returns the length of the output at the newest checkpoint.
    [[nodiscard]] Result<std::uint64_t> checkpointed_bytes() const;
    /// Writes any text that is missing between the newest checkpoint and round `end` in segment `last`.
    [[nodiscard]] Result<void> rewrite_output(SegmentNumber last, Round end);

    LedgerView view_;
    OutputWriter& output_;
    bool may_lack_text_ = false;
};

}  // namespace anel
