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

/// What is wrong with a data folder of today's format.
struct Diagnosis {
    std::optional<LedgerFile> file;      ///< unset if it is damaged, or if the folder has no ledger
    std::optional<OutputReader> output;  ///< unset if there is damage in the way
    /// At most one of the next three is set.
    std::optional<Preparation> obstacle;  ///< the folder cannot be judged until this is done
    std::optional<Error> damage;          ///< only a salvage can make sense of the ledger
    std::optional<VerifyReport> findings;
    std::vector<RecordPatch> patches;  ///< for Preparation::repair_records
};

struct RepairPlan {
    struct Nothing {};
    struct Rewrite {};  ///< the output is restored from the journal
    struct Adopt {};    ///< a new ledger continues from the output
    using Cure = std::variant<Nothing, Rewrite, Adopt, Salvage, RebuildPlan>;

    DataFolder folders;
    BootId boot{};
    Diagnosis diagnosis{};
    std::optional<Preparation> preparation{};
    Cure cure{};                          ///< applies only if there is no preparation
    RepairReport report{VerifyReport{}};  ///< describes the plan to the user

    [[nodiscard]] bool changes_folder() const { return preparation || !std::holds_alternative<Nothing>(cure); }
};

/// Changes nothing. Fails like preview_repair().
/// @param done  the preparations that have been applied, and would not help a second time
Result<RepairPlan> plan_repair(const RepairOptions& options, const std::set<Preparation>& done = {});

/// Returns the numbers of the files that are missing between two others. Fails like OutputReader::oldest().
Result<std::vector<std::uint64_t>> missing_files(const OutputReader& output);

}  // namespace anel
