// Verifies the sessions. Each client's messages must appear once and in order, and the per-client counts must add up to
// each round's message count.
#pragma once

#include <map>
#include <optional>

#include "ring/core/ledger.hpp"

namespace anel {

class SessionVerifier {
public:
    /// @param complete  true if the journal starts at round 1, so that the verifier sees every session from its start
    explicit SessionVerifier(bool complete) : complete_{complete} {}

    /// Applies the next round's session changes and keys. Returns a description of any inconsistency.
    [[nodiscard]] std::optional<std::string> take(Round round, Sequence first, std::uint64_t count,
                                                  const std::vector<SessionChange>& changes,
                                                  const std::vector<StoredKey>& keys);
    /// Compares the sessions with a checkpoint of the same round, and adds any sessions not seen so far.
    [[nodiscard]] std::optional<std::string> compare(const Snapshot& snapshot);

private:
    bool complete_;
    std::map<std::string, std::optional<SessionEntry>, std::less<>> table_;
};

}  // namespace anel
