// Detects stalled signers, and checks whether messages that were reported as damaged are still unreadable.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/reading/source.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "store/read/reader_names.hpp"

namespace anel {

class FolderChecks {
public:
    /// @param ledger  must outlive this object
    explicit FolderChecks(const KnownLedger& ledger) : ledger_{ledger} {}

    /// Call this every few seconds. A signer is considered stalled if it had messages to sign at the last call and has
    /// not advanced since. Signers are readers whose names start with "signer".
    /// @param damaged  a sequence that could not be read since the last call, or 0
    void run(const std::vector<ReaderName>& readers, Sequence damaged);

    /// Returns the warnings of the last run, each with a suggested fix.
    [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

private:
    const KnownLedger& ledger_;
    std::vector<std::string> warnings_;
    std::set<std::pair<std::string, Sequence>> behind_;  ///< the names and cursors of the signers that were behind
    std::map<Sequence, std::string> damage_;             ///< the read error of each damaged message
};

}  // namespace anel
