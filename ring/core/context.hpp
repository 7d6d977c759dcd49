// State shared by the core's components: the node's view of the ledger, the current time, and the pending actions.
#pragma once

#include <algorithm>
#include <optional>
#include <random>
#include <utility>

#include "common/base/assert.hpp"
#include "ring/core/config.hpp"
#include "ring/core/idempotency_table.hpp"
#include "ring/core/io.hpp"
#include "ring/core/ledger_wait.hpp"
#include "ring/core/membership/timeout_factor.hpp"
#include "ring/core/sessions.hpp"

namespace anel {

struct Context {
    NodeConfig config;
    Incarnation incarnation;
    std::mt19937_64 random;

    Moment now;
    Actions actions{};

    Epoch highest{};  ///< the highest epoch that this node has heard of
    SessionTable sessions{};
    IdempotencyTable keys{config.idempotency, std::mt19937_64{random}()};  ///< its seed uses up no number
    std::optional<Instant> early_eviction_at{};  ///< when this node last evicted a session that was used recently
    Tip tip{};                                   ///< the last round that this node has applied
    Round durable{};                             ///< this node knows that every round up to here is durable

    /// When the current view began, and the time of the last round before it.
    Instant view_began_at{};
    WallTime before_view_us = 0;

    /// Records that the disk is full. The node then reports itself as not ready, but keeps trying to write. Only a free
    /// space check clears this state. A successful write is not enough, because a small round may fit into preallocated
    /// space.
    ///
    /// The check runs every 900 ms by default. Without it, a node whose clients have all given up would never notice
    /// that an operator has freed space.
    void found_no_space() { check_free_space_at = now.steady + config.timing.check_free_space; }
    std::optional<Instant> check_free_space_at{};  ///< the time of the next check; set while the disk is full

    /// True if output was written in the same rotation period as the last round. If so, the file must be rotated when
    /// that period ends. We assume true if we do not know, since at worst this causes one unnecessary empty round.
    bool period_has_text = false;
    /// Returns true if the rotation period has ended and the token holder still has to rotate the file. Rotation is
    /// suspended while the disk is full.
    [[nodiscard]] bool file_is_due() const {
        return period_has_text && !check_free_space_at &&
               !config.rotation.same_period(tip.wall_us, time_of_round(now.wall_us, tip.wall_us));
    }
    /// Returns when to check file_is_due() again, if a rotation is pending. The delay is at most one minute, because
    /// the wall clock may be adjusted.
    [[nodiscard]] std::optional<Instant> check_file_at() const {
        if (config.rotation.seconds == 0 || !period_has_text || check_free_space_at) return std::nullopt;
        if (file_is_due()) return now.steady;
        const std::chrono::microseconds left{config.rotation.end_of_period(tip.wall_us) - now.wall_us};
        return now.steady + std::min<Duration>(left, std::chrono::minutes{1});
    }

    /// Set if the journal has enough segments to need a checkpoint. Each checkpoint needs a new round number for its
    /// file name, so an idle ring must first write an empty round.
    bool has_many_segments = false;
    /// Returns true if a round is needed even without any client requests.
    [[nodiscard]] bool round_is_due() const { return file_is_due() || (has_many_segments && !check_free_space_at); }

    LedgerWait ledger_wait{};
    /// Returns true if the ledger has been stuck for longer than a slow sync or a leader election would take. The node
    /// then stops asking the other nodes to wait for it, since they may still be able to use the ledger.
    [[nodiscard]] bool ledger_hangs() const {
        const auto deadline = ledger_wait.deadline(config.timing.ledger_timeout);
        return deadline && now.steady >= *deadline;
    }
    /// Returns when to start reporting `ledger_away` to clients if the remote ledger still has not responded.
    [[nodiscard]] std::optional<Instant> ledger_is_away_at() const {
        return config.remote_ledger ? ledger_wait.deadline(config.timing.no_ring_after) : std::nullopt;
    }
    [[nodiscard]] bool ledger_is_away() const {
        const auto at = ledger_is_away_at();
        return at && now.steady >= *at;
    }

    TimeoutFactor timeout_factor{};
    /// Returns a timeout from `config.timing`, scaled up if the machine has recently been too slow.
    [[nodiscard]] Duration adapted(Duration Timing::* time) const { return config.timing.*time * factor(); }
    [[nodiscard]] std::int64_t factor() const { return timeout_factor.times(now.steady, config.timing.token_timeout); }
    /// Returns the current time plus the given timeout, scaled by adapted().
    [[nodiscard]] Instant after(Duration Timing::* time) const { return now.steady + adapted(time); }
    void note_false_suspicion() { timeout_factor.was_mistaken(now.steady, config.timing.token_timeout); }
    /// Returns how long a member may be unresponsive before a working ring ends its epoch.
    /// @param factor_min  the factor when the wait began, so that a running timeout never shrinks
    [[nodiscard]] Duration overdue_after(std::int64_t factor_min = 1) const {
        return std::max(config.timing.token_timeout * std::max(factor(), factor_min), config.timing.silence);
    }

    [[nodiscard]] LinkId new_link() { return last_link = last_link.next(); }
    LinkId last_link{};

    template <class Act>
    void act(Act action) {
        actions.emplace_back(std::move(action));
    }
    void send(NodeId to, Control message) { act(SendControl{to, std::move(message)}); }

    /// Loads the session table and the ledger position from a checkpoint. Called by Clients::apply_snapshot().
    void jump_to(const Snapshot& snapshot) {
        sessions.reset(snapshot);
        keys.reset(snapshot, now.steady);
        tip.round = snapshot.round;
        tip.sequence = snapshot.sequence;
        tip.wall_us = snapshot.wall_us;
        period_has_text = snapshot.sequence.value != 0;
    }
    /// Advances `tip` and applies the result's session changes. Called by Clients::apply_round(), which also handles
    /// the replies.
    void advance(const RoundResult& result) {
        ANEL_ASSERT(result.continues(tip.round));
        sessions.forget_ended();
        for (const auto& change : result.changes) sessions.change(change);
        keys.add(result.keys, now.steady);
        if (!config.rotation.same_period(tip.wall_us, result.wall_us)) period_has_text = false;
        if (result.count > 0) period_has_text = true;
        tip.segment = result.segment;
        tip.round = result.round;
        tip.sequence = Sequence{result.first.value + result.count - 1};
        tip.wall_us = result.wall_us;
    }
};

/// Sets `soonest` to the earlier of two optional deadlines.
inline void sooner(std::optional<Instant>& soonest, std::optional<Instant> other) {
    if (other && (!soonest || *other < *soonest)) soonest = other;
}

}  // namespace anel
