// Creates a ledger from the output files alone, for a folder that has no ledger or one of formats 1 to 7.
#pragma once

#include "store/repair/earlier/text_rounds.hpp"
#include "store/repair/repair.hpp"

namespace anel {

struct RebuildPlan {
    TextScanOptions scan;
    ScannedText text;
    RepairReport report;
};

/// Reads the text, and changes nothing. Fails with `folder_unusable` if there is neither text nor a ledger, or like
/// scan_text().
Result<RebuildPlan> plan_rebuild(const Folders& folders, const RepairOptions& options);

/// The caller must hold the folder's exclusive lock. It can be interrupted and run again.
/// Changes nothing if it fails with `ledger_damaged`, because the plan needs `accept_loss`. Also fails like
/// replace_ledger().
Result<void> rebuild(Folders& folders, const RebuildPlan& plan, const RepairOptions& options, const BootId& boot,
                     RepairReport& report);

}  // namespace anel
