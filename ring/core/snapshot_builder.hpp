// Replays rounds outside a running core, to write a checkpoint for a replica or a repaired ledger.
#pragma once

#include "ring/core/idempotency_table.hpp"
#include "ring/core/sessions.hpp"

namespace anel {

class SnapshotBuilder {
public:
    explicit SnapshotBuilder(IdempotencyLimits limits = {}, std::uint64_t seed = 0) : keys_{limits, seed} {}

    /// Without `now`, no time passes, so the keys do not age.
    void reset(const Snapshot& snapshot, Instant now = {}) {
        sessions_.reset(snapshot);
        keys_.reset(snapshot, now);
    }
    /// @param round  the record or result of the next round
    void apply(const auto& round, Instant now = {}) {
        for (const auto& change : round.changes) sessions_.change(change);
        sessions_.forget_ended();
        keys_.add(round.keys, now);
        keys_.expire(now);
    }
    [[nodiscard]] const IdempotencyTable& keys() const { return keys_; }
    /// The arguments describe the last round.
    [[nodiscard]] Snapshot build(Round round, Sequence sequence, WallTime wall_us) const {
        const auto& entries = sessions_.by_idleness();
        return {round, sequence, wall_us, {entries.begin(), entries.end()}, keys_.all(), keys_.window_start_us()};
    }

private:
    SessionTable sessions_;
    IdempotencyTable keys_;
};

}  // namespace anel
