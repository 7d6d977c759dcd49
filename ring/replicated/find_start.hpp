// Finds where in a replicated log a machine's copy continues, and whether the copy belongs to that log at all.
//
// Some entries say which round the log had reached there, with its hash: grants, first parts and exact barriers.
// These are the anchors. For example, a copy has 7 rounds:
//
//   position   40         41         42      43         44
//              round 7    round 7  barrier   round 8    round 8
//              part 0     part 1             part 0     part 1
//
// A binary search finds the anchors 40 and 43 in some 30 reads. The second has the hash of round 7, so the copy
// continues there.
#pragma once

#include "ring/ledger/journal/record.hpp"
#include "ring/replicated/engine.hpp"

namespace anel {

struct StartInLog {
    std::uint64_t after = 0;    ///< the copy has all rounds up to this position
    Epoch epoch;                ///< of the last grant up to there
    std::uint64_t granted = 0;  ///< its position
};

/// Appends a barrier, and waits while the engine is away. `folder_unusable`: the copy has rounds that the log lacks, or
/// is too old for it. `unreachable`, `ledger_damaged`: an entry cannot be read.
/// @param copy  where the copy ends
[[nodiscard]] Result<StartInLog> find_start(ReplicatedLog& log, const LogStart& start, const Position& copy);

}  // namespace anel
