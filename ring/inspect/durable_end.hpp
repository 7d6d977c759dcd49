// How far output.txt is certain: written, durable, and never to change again. Readers use this while the ring runs.
//
// The answer is in the words of the segments, and every process on the machine can map them. So readers get the same
// answer whether a node works, is paused, or cannot be reached.
#pragma once

#include <memory>

#include "ring/inspect/opened_ledger.hpp"

namespace anel {

struct DurableMark {
    std::uint64_t begin = 0;   ///< bytes; earlier text was in files that were removed
    std::uint64_t offset = 0;  ///< bytes of output, up to the end of a round
    Round round;               ///< the last round before `offset`
    bool all = true;           ///< no decided round follows
};

class DurableEnd {
public:
    /// @param opened  outlives this.
    DurableEnd(FileSystem& files, OpenedLedger& opened) : view_{opened.view(files)}, output_{opened.output} {}

    /// Where the certain part ends now. Never less than an earlier answer. `ledger_damaged`, `modified_externally`,
    /// `io_failed`.
    [[nodiscard]] Result<DurableMark> look();

private:
    [[nodiscard]] Result<DurableMark> look_once();
    [[nodiscard]] Result<void> follow();
    [[nodiscard]] Result<DurableMark> look_at_words();
    [[nodiscard]] Result<DurableMark> look_at_checkpoint() const;
    [[nodiscard]] Result<bool> is_written(std::uint64_t slot);

    LedgerView view_;
    Output& output_;
    std::unique_ptr<Segment> segment_;  ///< the newest
    std::uint64_t written_slots_ = 0;   ///< slots of it whose text is known to be in output.txt
    DurableMark mark_;
    Bytes record_;
    Bytes written_;
};

}  // namespace anel
