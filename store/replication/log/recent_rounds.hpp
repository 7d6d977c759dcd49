// Keeps the results of the log's latest rounds in memory, so that a view change does not wait for the replica's disk.
//
// For example, node 2 has applied round 90 and has read the log up to round 95, but its slow disk has stored only 60
// rounds. When the view changes, the node gets rounds 91 to 95 from here, and stays in the ring.
#pragma once

#include <deque>
#include <optional>

#include "ring/core/ledger.hpp"
#include "store/replication/log/round_parts.hpp"

namespace anel {

/// Not thread-safe. The segments and epochs of its results are unset.
class RecentRounds {
public:
    /// A member is at most about a second behind the log, and this is enough for a second of a busy ring.
    static constexpr std::size_t bytes_max = 8 * 1024 * 1024;

    explicit RecentRounds(const Position& end);

    /// Adds the next round, and drops the oldest ones that exceed the limit.
    void add(const LoggedRound& round);
    /// Returns all rounds after `applied`, or nullopt if that round is too old or still unknown.
    [[nodiscard]] std::optional<History> after(Round applied) const;
    /// Returns false if the round differs, is too old, or is still unknown.
    [[nodiscard]] bool contains(const Tip& known) const;

private:
    /// Returns the number of stored rounds up to and including this one.
    [[nodiscard]] std::optional<std::size_t> count_up_to(Round round) const;
    /// Returns the end of the log after the first `count` stored rounds.
    [[nodiscard]] Tip tip_after(std::size_t count) const;

    Tip before_;  ///< the round that precedes `rounds_`
    std::deque<RoundResult> rounds_;
    std::size_t bytes_ = 0;
};

}  // namespace anel
