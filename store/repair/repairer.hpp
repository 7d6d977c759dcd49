// The cures of a RepairPlan that change the output. No node may be running.
//
// All functions act on what was `found`, add what they have done to `report`, and can fail like repair().
#pragma once

#include "ring/ledger/output/output_writer.hpp"
#include "store/repair/repair.hpp"
#include "store/repair/salvage.hpp"

namespace anel {

/// Restores the output and the index from the journal, and saves the text that it overwrites.
Result<void> rewrite_output(const LedgerView& view, OutputWriter& output, const VerifyReport& found,
                            RepairReport& report);

/// Restores what it can, accepts the rest, and starts a new ledger.
/// @param salvage  what is left of a damaged ledger, or null if the journal is intact
Result<void> adopt_output(const LedgerView& view, OutputWriter& output, const VerifyReport& found,
                          const Salvage* salvage, const RepairOptions& options, RepairReport& report);

}  // namespace anel
