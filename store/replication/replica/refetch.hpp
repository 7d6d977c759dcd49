// Replaces the damaged journal records of a replica with the same rounds from the replicated log.
#pragma once

#include <filesystem>
#include <functional>
#include <vector>

#include "ring/core/ledger.hpp"
#include "store/replication/log/replicated_log.hpp"

namespace anel {

/// Call this before LocalReplica::open(), which reports any damage that remains. Fails with the errors of `connect` and
/// of LogSearch, with `ledger_damaged` if the log's copy is corrupt, or like repair_records().
/// @param connect  called at most once, when the first damaged record is found. It returns the folder's log, or null if
/// the servers do not have it
/// @return the rounds whose records were replaced
Result<std::vector<Round>> refetch_damaged_rounds(const std::filesystem::path& folder,
                                                  const std::function<Result<ReplicatedLog*>()>& connect);

}  // namespace anel
