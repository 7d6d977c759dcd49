// The ledger sequences of one client's messages, as rounds record them and acks report them.
//
// For example, a round gives the messages 4 to 8 of "tea" the sequences 100, 101, 102, 107 and 108, because another
// client's messages came between. That is two runs: three from 100, and two from 107. Runs do not name client
// sequences. They always end with a known message, here 8, and count back from there.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "anel/ids.hpp"
#include "common/assert.hpp"

namespace anel {

/// Consecutive messages of one client that have consecutive ledger sequences.
struct SequenceRun {
    Sequence first;
    std::uint64_t count = 0;
    /// The sequence after its last one.
    [[nodiscard]] Sequence end() const { return {first.value + count}; }
    friend bool operator==(const SequenceRun&, const SequenceRun&) = default;
};
using SequenceRuns = std::vector<SequenceRun>;

/// Adds the client's next messages. If they continue the last run, that one grows.
inline void append_run(SequenceRuns& runs, SequenceRun next) {
    if (!runs.empty() && runs.back().end() == next.first) runs.back().count += next.count;
    else runs.push_back(next);
}

[[nodiscard]] inline std::uint64_t messages_in(std::span<const SequenceRun> runs) {
    std::uint64_t count = 0;
    for (const auto& run : runs) count += run.count;
    return count;
}

/// Whether these can be the runs of messages up to `last`: none is empty, and they do not reach back before message 1.
[[nodiscard]] inline bool runs_fit(std::span<const SequenceRun> runs, ClientSequence last) {
    for (const auto& run : runs) {
        if (run.first.value == 0 || run.count == 0 || run.count > last.value) return false;
        last.value -= run.count;
    }
    return true;
}

/// Looks up the ledger sequences of messages, in the order of their client sequences.
class RunReader {
public:
    /// @param last  the client sequence of the message with which the runs end
    RunReader(std::span<const SequenceRun> runs, ClientSequence last)
        : runs_{runs}, begin_{last.value - messages_in(runs) + 1} {}

    /// The run that begins with this message. If the runs do not reach back so far, `first` is 0, and `count` says how
    /// many messages have no known sequence.
    /// @param message  at most `last`, and not below that of an earlier call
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
    ClientSequence begin_;  ///< of the first message of `runs_`
};

}  // namespace anel
