// The part of an audit that checks sessions: each client's messages appear once and in order, and their number matches
// the rounds.
#pragma once

#include <map>
#include <optional>

#include "ring/core/ledger.hpp"

namespace anel {

class SessionAudit {
public:
    /// @param complete  the journal begins with round 1, so a client not seen yet has no session
    explicit SessionAudit(bool complete) : complete_{complete} {}

    /// Takes the changes of the next round. Returns what is wrong with them; none: nothing.
    [[nodiscard]] std::optional<std::string> take(Round round, Sequence first, std::uint64_t count,
                                                  const std::vector<SessionChange>& changes);
    /// Compares the sessions with those of a checkpoint of the same round. From then on all sessions are known.
    [[nodiscard]] std::optional<std::string> compare(const Snapshot& snapshot);

    [[nodiscard]] std::uint64_t sessions() const { return table_.size(); }
    [[nodiscard]] std::uint64_t counted_rounds() const { return counted_rounds_; }

private:
    bool complete_;
    std::map<std::string, std::optional<SessionEntry>, std::less<>> table_;
    std::uint64_t counted_rounds_ = 0;
};

}  // namespace anel
