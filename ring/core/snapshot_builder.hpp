// Replays rounds outside a running core, to write a checkpoint for a replica or a repaired ledger.
#pragma once

#include "ring/core/idempotency_table.hpp"
#include "ring/core/sessions.hpp"

namespace anel {

class SnapshotBuilder {
public:
    explicit SnapshotBuilder(std::size_t idempotency_keys = limits::idempotency_keys_max) : keys_{idempotency_keys} {}

    void reset(const Snapshot& snapshot) {
        sessions_.reset(snapshot);
        keys_.reset(snapshot);
    }
    /// @param round  the record or result of the next round
    void apply(const auto& round) {
        for (const auto& change : round.changes) sessions_.change(change);
        sessions_.forget_ended();
        keys_.add(round.keys);
    }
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
