// Standing votes: the holder keeps the token with the other members' votes on it, and uses them for further rounds.
//
// This saves a lap before each round and another after it. For example, clients at node 0 push 50 messages a second.
// Node 0 writes each at once, and one second later, a single lap delivers all results and collects new votes.
//
// It is safe because a vote only shows that a member has had its turn. A round is decided by the ledger's
// compare-and-set, which fails once the others have started a new epoch (docs/internals/decisions/0020).
#pragma once

#include "common/base/instant.hpp"
#include "ring/core/messages.hpp"
#include "ring/core/token/results.hpp"

namespace anel {

class StandingVotes {
public:
    /// Call this after adding a result to the token. To keep the token small, it merges consecutive results.
    /// @param deadline  when to deliver this result, unless an earlier one is already waiting
    void result_added(std::vector<ClosedRound>& closed, Instant deadline) {
        if (closed.size() == 1) {
            deliver_at_ = deadline;
            return;
        }
        auto& last = closed.back();
        auto& before = closed[closed.size() - 2];
        const bool alike = before.opened == last.opened && !before.checkpoint && !last.checkpoint;
        if (alike && before.result && last.result && merge(*before.result, *last.result)) closed.pop_back();
    }

    /// Returns true if the holder may keep these undelivered results a little longer.
    [[nodiscard]] bool may_keep(const std::vector<ClosedRound>& closed, Instant now) const {
        std::size_t weight = 0;
        for (const auto& round : closed) weight += round.result ? weight_of(*round.result) : 0;
        return weight < weight_max && now < deliver_at_;
    }
    [[nodiscard]] Instant deliver_at() const { return deliver_at_; }

private:
    static constexpr std::size_t weight_max = 4096;  ///< as measured by weight_of()

    Instant deliver_at_;
};

}  // namespace anel
