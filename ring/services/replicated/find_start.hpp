// Finds where in a replicated log a machine's copy continues, or else what the copy has that the log lacks.
//
// The copy shows its last round and the hash of that record, which covers all records before it. It may continue only
// if the log has the same (promise S7).
#pragma once

#include <filesystem>

#include "ring/ledger/journal/record.hpp"
#include "ring/services/replicated/engine.hpp"
#include "ring/services/replicated/log_search.hpp"

namespace anel {

struct StartInLog {
    std::uint64_t after = 0;    ///< the copy has all rounds up to this position
    Epoch epoch;                ///< of the last grant up to there, or of the one that comes next
    std::uint64_t granted = 0;  ///< its position
    LogLink link;               ///< the last entry up to there that counts
};

/// What a machine's copy shows.
struct CopyEnd {
    std::filesystem::path folder;
    Position at;
};

/// Appends a barrier, and waits while the engine is away. `folder_unusable`: the log does not contain the copy, or does
/// not reach back to it; the text says what to do. `unreachable`, `ledger_damaged`: an entry cannot be read.
[[nodiscard]] Result<StartInLog> find_start(ReplicatedLog& log, const LogStart& start, const CopyEnd& copy);

/// What a running node ends with when the log is not the one that it has read. `unreachable`: the log contains the
/// copy all the same, so the node can simply start again. Otherwise `folder_unusable`.
[[nodiscard]] Error explain_other_log(ReplicatedLog& log, const LogStart& start, const CopyEnd& copy);

}  // namespace anel
