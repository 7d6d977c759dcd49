// Finds out what is wrong with a data folder of today's format. It changes nothing, and chooses no cure.
#pragma once

#include <set>

#include "store/repair/record_repair.hpp"
#include "store/repair/repair.hpp"

namespace anel {

struct Diagnosis {
    std::optional<LedgerFile> file;      ///< unset if it is damaged, or if the folder has no ledger
    std::optional<OutputReader> output;  ///< unset if there is damage in the way
    /// At most one of the next three is set.
    std::optional<Preparation> obstacle;  ///< the folder cannot be judged until this is done
    std::optional<Error> damage;          ///< only a salvage can make sense of the ledger
    std::optional<VerifyReport> findings;
    std::vector<RecordPatch> patches;  ///< for Preparation::repair_records
};

/// Fails with `io_failed`, or with `unsupported` for a folder of another version.
/// @param folders  with the inner folders that exist
/// @param done  the preparations that have been applied, and would not help a second time
Result<Diagnosis> diagnose(Folders& folders, const BootId& boot, const RepairOptions& options,
                           const std::set<Preparation>& done);

}  // namespace anel
