// Notices within seconds if another program has deleted or replaced output.txt, or has changed its last 64 KiB.
#pragma once

#include <optional>
#include <string>

#include "ring/ledger/durable_rounds.hpp"
#include "store/retention/change_gate.hpp"

namespace anel {

/// A rotation or an unfinished write can look like a change for a moment, so only a fault that two runs in a row have found
/// is reported.
class OutputCheck {
public:
    /// @param ledger  must outlive this object
    explicit OutputCheck(const KnownLedger& ledger) : ledger_{ledger} {}

    /// Call this about once a second. It reads the ledger only if output.txt has changed, or has a fault.
    /// @return a warning with a suggested fix, or an empty string
    [[nodiscard]] std::string run();

private:
    /// Returns the fault, or an empty string if there is none.
    Result<std::string> find_fault();

    const KnownLedger& ledger_;
    ChangeGate<std::int64_t> gate_;
    /// Kept between runs, because finding the last round anew means reading the whole journal.
    std::optional<DurableRounds> rounds_;
    std::optional<IndexEntry> changed_;  ///< a round with wrong text, which may no longer be near the end
    std::string fault_;                  ///< what the last run found
};

}  // namespace anel
