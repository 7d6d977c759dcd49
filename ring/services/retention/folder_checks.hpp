// What a node can only find out by reading its folder's messages: a signer that has stopped, and whether text that a
// reader found damaged still is.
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

    /// Call it every few seconds: a signer counts as stopped if it has not moved on since the last call, although it had
    /// messages to sign then. Signers are the readers whose names begin with "signer".
    /// @param damaged  a message that could not be read since the last call; 0: none
    void run(const std::vector<ReaderName>& readers, Sequence damaged);

    /// Each line has a hint. @param readers  as they are now
    [[nodiscard]] std::vector<std::string> warnings(const std::vector<ReaderName>& readers) const;

private:
    using Cursors = std::map<std::string, Sequence>;  ///< by the name of the signer

    std::filesystem::path folder_;
    Cursors behind_;                          ///< at the last call
    Cursors stopped_;                         ///< at the last two calls
    std::map<Sequence, std::string> damage_;  ///< why each such message cannot be read
};

}  // namespace anel
