// Finds the log position from which a replica resumes, or reports which of its messages the log lacks.
//
// The hash of the replica's last record covers all earlier records. The replica may resume only if the log contains
// that round with the same hash (promise S7).
#pragma once

#include <filesystem>

#include "ring/ledger/record.hpp"
#include "store/replication/engine.hpp"
#include "store/replication/log/log_search.hpp"

namespace anel {

struct StartInLog {
    std::uint64_t after = 0;    ///< the replica contains all rounds up to this position
    Epoch epoch;                ///< the epoch of the last grant up to `after`, or of the next grant
    std::uint64_t granted = 0;  ///< the position of that grant
    LogLink link;               ///< the last valid entry up to `after`
};

/// The end of a replica, for comparison with the log.
struct ReplicaEnd {
    std::filesystem::path folder;
    Position at;
};

/// Appends a barrier, and waits while the engine is unavailable. Fails with `folder_unusable` if the log has diverged
/// from the replica or has already discarded rounds that the replica needs. Fails with `unreachable` or
/// `ledger_damaged` if an entry cannot be read.
Result<StartInLog> find_start(ReplicatedLog& log, const LogStart& start, const ReplicaEnd& replica);

/// Returns the fatal error for a running node whose log was replaced. The code is `unreachable` if the new log still
/// contains the whole replica, so that a restart is enough. Otherwise it is `folder_unusable`.
[[nodiscard]] Error explain_other_log(ReplicatedLog& log, const LogStart& start, const ReplicaEnd& replica);

}  // namespace anel
