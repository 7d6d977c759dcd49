// Decides what a repair does. A dry run prints this plan, and a real one applies it.
//
// Some faults hide others. For example, a damaged record ends the verification, although the output may have its text.
// The plan is then only a preparation, and the repair makes a new plan after applying it.
#pragma once

#include <set>
#include <variant>

#include "store/repair/earlier/rebuild.hpp"
#include "store/repair/record_repair.hpp"
#include "store/repair/repair.hpp"
#include "store/repair/salvage.hpp"

namespace anel {

// Finds out what is wrong with a data folder of today's format. It changes nothing, and chooses no cure.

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

struct RepairPlan {
    struct Nothing {};
    struct Rewrite {};  ///< the output is restored from the journal
    struct Adopt {};    ///< a new ledger continues from the output
    using Cure = std::variant<Nothing, Rewrite, Adopt, Salvage, RebuildPlan>;

    Folders folders;
    BootId boot{};
    Diagnosis diagnosis{};
    Cure cure{};                          ///< applies only if the report names no preparation
    RepairReport report{VerifyReport{}};  ///< describes the plan
    /// The folder is an interrupted backup, which may be the last copy. Once it is adopted, no later backup may clear it.
    bool releases_backup = false;
};

/// Changes nothing. Fails like preview_repair().
/// @param done  see diagnose()
Result<RepairPlan> plan_repair(const RepairOptions& options, const std::set<Preparation>& done = {});

/// Whether the folder is to become a ring of its own. Only that can open a folder of an earlier version.
[[nodiscard]] inline bool adopts_alone(const RepairOptions& options) {
    return options.mode == RepairMode::adopt && !options.keep_id;
}

/// Returns the numbers of the files that are missing between two others. Fails like OutputReader::oldest().
Result<std::vector<std::uint64_t>> missing_files(const OutputReader& output);

/// Gives an error about damage the hint that suits this folder.
[[nodiscard]] Error with_repair_hint(const std::filesystem::path& folder, Error error);

}  // namespace anel
