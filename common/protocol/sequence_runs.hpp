// A run-length encoding of the ledger sequences assigned to one client's messages. It is used in rounds and acks.
//
// For example, messages 4 to 8 of client "tea" get sequences 100, 101, 102, 107 and 108, with another client's messages
// in between. They are encoded as two runs, {first: 100, count: 3} and {first: 107, count: 2}. Runs do not store client
// sequences. Those are derived by counting back from the last message, which is always known (8 in this example).
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "anel/ids.hpp"
#include "common/base/assert.hpp"

namespace anel {

/// Consecutive messages of one client that have consecutive ledger sequences.
struct SequenceRun {
    Sequence first;
    std::uint64_t count = 0;
    /// Returns one past the last sequence.
    [[nodiscard]] Sequence end() const { return {first.value + count}; }
    friend bool operator==(const SequenceRun&, const SequenceRun&) = default;
};
using SequenceRuns = std::vector<SequenceRun>;

/// Appends a run, merging it with the previous one if they are contiguous.
inline void append_run(SequenceRuns& runs, SequenceRun next) {
    if (!runs.empty() && runs.back().end() == next.first) runs.back().count += next.count;
    else runs.push_back(next);
}

[[nodiscard]] inline std::uint64_t messages_in(std::span<const SequenceRun> runs) {
    std::uint64_t count = 0;
    for (const auto& run : runs) count += run.count;
    return count;
}

/// Validates the runs, given the client sequence of their last message. No run may be empty, and they must not cover
/// more than `last` messages.
[[nodiscard]] inline bool runs_fit(std::span<const SequenceRun> runs, ClientSequence last) {
    for (const auto& run : runs) {
        if (run.first.value == 0 || run.count == 0 || run.count > last.value) return false;
        last.value -= run.count;
    }
    return true;
}

/// Maps client sequences to ledger sequences. Lookups must be in ascending order.
class RunReader {
public:
    /// @param last  the client sequence of the last message in the runs
    RunReader(std::span<const SequenceRun> runs, ClientSequence last)
        : runs_{runs}, begin_{last.value - messages_in(runs) + 1} {}

    /// Returns the run that starts at `message`. If the message precedes all runs, `first` is 0 and `count` is the
    /// number of messages whose sequence is unknown.
    /// @param message  must not exceed `last`, or be lower than in the previous call
    [[nodiscard]] SequenceRun from(ClientSequence message) {
        if (message < begin_) return {{}, begin_.value - message.value};
        for (;; runs_ = runs_.subspan(1)) {
            ANEL_ASSERT(!runs_.empty());
            const auto& run = runs_.front();
            const auto skipped = message.value - begin_.value;
            if (skipped < run.count) return {{run.first.value + skipped}, run.count - skipped};
            begin_.value += run.count;
        }
    }

private:
    std::span<const SequenceRun> runs_;
    ClientSequence begin_;  ///< the first client sequence covered by `runs_`
};

}  // namespace anel
