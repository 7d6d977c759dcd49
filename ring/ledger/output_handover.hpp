// Passes each new output file to the checkpoint thread.
//
// Linux does not report write errors that occurred before a descriptor was opened. The ledger therefore opens the
// thread's descriptor as early as possible, and the thread rewrites any text that may have been written before then.
#pragma once

#include <optional>
#include <utility>

#include "ring/ledger/checkpoint_thread.hpp"

namespace anel {

class OutputHandover {
public:
    /// @param own  the files that the thread starts with
    void start(const OutputWriter& own) { newest_file_ = own.newest().number; }
    /// Returns the number of the newest file that the thread has, or that is held for it.
    [[nodiscard]] std::uint64_t newest_file() const { return newest_file_; }

    /// Step 1: stores a newly opened file while the ledger works out which rounds may already have been written to it.
    void hold(OutputWriter output) {
        newest_file_ = output.newest().number;
        if (held_) held_->take(std::move(output));
        else held_ = std::move(output);
    }
    [[nodiscard]] bool is_holding() const { return held_.has_value(); }

    /// Step 2: gives the held file to the thread.
    /// @param written  the last round whose text may have been written before the file was opened
    void hand_over(CheckpointThread& thread, Round written) {
        held_->opened_before(written);
        thread.take_output(std::move(*std::exchange(held_, std::nullopt)));
        needs_catch_up_ = true;
    }
    [[nodiscard]] bool needs_catch_up() const { return needs_catch_up_; }

    /// Step 3: asks the checkpoint thread to rewrite any text that was written before the file was opened. Idle nodes
    /// postpone this step.
    void begin_catch_up(CheckpointThread& thread, SegmentNumber newest) {
        needs_catch_up_ = false;
        thread.begin_catch_up(newest);
    }

private:
    std::uint64_t newest_file_ = 0;
    std::optional<OutputWriter> held_;
    bool needs_catch_up_ = false;
};

}  // namespace anel
