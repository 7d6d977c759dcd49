// Detects stalled signers, and checks whether messages that were reported as damaged are still unreadable.
#pragma once

#include <filesystem>
#include <map>
#include <string>
#include <vector>

#include "common/reading/source.hpp"
#include "ring/services/reading/reader_names.hpp"

namespace anel {

class FolderChecks {
public:
    explicit FolderChecks(std::filesystem::path folder) : folder_{std::move(folder)} {}

    /// Call this every few seconds. A signer is considered stalled if it had messages to sign at the last call and has
    /// not advanced since. Signers are readers whose names start with "signer".
    /// @param damaged  a sequence that could not be read since the last call, or 0
    void run(const std::vector<ReaderName>& readers, Sequence damaged);

    /// Returns the warnings, each with a suggested fix.
    /// @param readers  the current named readers
    [[nodiscard]] std::vector<std::string> warnings(const std::vector<ReaderName>& readers) const;

private:
    using Cursors = std::map<std::string, Sequence>;  ///< keyed by signer name

    std::filesystem::path folder_;
    Cursors behind_;                          ///< signers that were behind at the last call
    Cursors stopped_;                         ///< signers that did not advance between the last two calls
    std::map<Sequence, std::string> damage_;  ///< the read error of each damaged message
};

}  // namespace anel
