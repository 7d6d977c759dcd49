// What the parts of the core share: what this node knows of the ledger, the time, and the list of actions.
#pragma once

#include <algorithm>
#include <optional>
#include <random>
#include <utility>

#include "common/assert.hpp"
#include "ring/core/config.hpp"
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
    Tip tip{};        ///< the last round that this node has applied
    Round durable{};  ///< this node knows that every round up to here is durable

    /// A spilled bid could not be read from the volume. For a while bids travel on the token.
    void bid_was_lost() { spill_bids_after = now.steady + config.timing.bids_travel; }
    Instant spill_bids_after{};

    /// A round found no space. From now on this node reports that it takes no messages, but it still tries to write
    /// them. That ends only when a check finds space: a small round may fit into space that was reserved before.
    ///
    /// For example, the disk fills up, and the only client is told `disk_full` and gives up. No round would ever
    /// show that an operator has freed space. So this node checks for free space itself, every 900 ms.
    void found_no_space() { check_free_space_at = now.steady + config.timing.check_free_space; }
    std::optional<Instant> check_free_space_at{};  ///< when to check next; none: the disk is not known to be full

    /// The period of the output in which the tip lies has text, so its file has to be rotated when the period is over.
    /// If in doubt this is true. That costs one round with nothing in it, and no file.
    bool period_has_text = false;
    /// That period is over, and no round has rotated its file yet. This is work for the holder of the token, except
    /// while the disk is full.
    [[nodiscard]] bool file_is_due() const {
        return period_has_text && !check_free_space_at &&
               !config.rotation.same_period(tip.wall_us, time_of_round(now.wall_us, tip.wall_us));
    }
    /// When to ask file_is_due() again; none: time alone does not change the answer. It is at most a minute ahead,
    /// because somebody may set the wall clock.
    [[nodiscard]] std::optional<Instant> check_file_at() const {
        if (config.rotation.seconds == 0 || !period_has_text || check_free_space_at) return std::nullopt;
        if (file_is_due()) return now.steady;
        const std::chrono::microseconds left{config.rotation.end_of_period(tip.wall_us) - now.wall_us};
        return now.steady + std::min<Duration>(left, std::chrono::minutes{1});
    }

    /// As in History. A checkpoint is named after its round, so on a quiet ring it needs a round with nothing in it.
    bool has_many_segments = false;
    /// A round has to be decided even if no client has anything for it.
    [[nodiscard]] bool round_is_due() const { return file_is_due() || (has_many_segments && !check_free_space_at); }

    LedgerWait ledger_wait{};
    /// This node's ledger has made no progress for longer than a slow sync or an election of the servers takes. The
    /// others may fare better, so this node no longer asks them to wait.
    [[nodiscard]] bool ledger_hangs() const {
        const auto deadline = ledger_wait.deadline(config.timing.ledger_timeout);
        return deadline && now.steady >= *deadline;
    }
    /// From when on clients are told that a remote ledger does not answer, unless it does so first.
    [[nodiscard]] std::optional<Instant> ledger_is_away_at() const {
        return config.remote_ledger ? ledger_wait.deadline(config.timing.no_ring_after) : std::nullopt;
    }
    [[nodiscard]] bool ledger_is_away() const {
        const auto at = ledger_is_away_at();
        return at && now.steady >= *at;
    }

    TimeoutFactor timeout_factor{};
    /// One of the times of `config.timing`, or more for a while after this machine has proved too slow for them.
    [[nodiscard]] Duration adapted(Duration Timing::* time) const {
        return config.timing.*time * timeout_factor.times(now.steady, config.timing.token_timeout);
    }
    /// When that time from now is over.
    [[nodiscard]] Instant after(Duration Timing::* time) const { return now.steady + adapted(time); }
    void note_false_suspicion() { timeout_factor.was_mistaken(now.steady, config.timing.token_timeout); }
    /// How long a silence may last before it ends an epoch that has its token.
    [[nodiscard]] Duration overdue_after() const {
        return std::max(adapted(&Timing::token_timeout), config.timing.silence);
    }

    [[nodiscard]] LinkId new_link() { return last_link = last_link.next(); }
    LinkId last_link{};

    template <class Act>
    void act(Act action) {
        actions.emplace_back(std::move(action));
    }
    void send(NodeId to, Control message) { act(SendControl{to, std::move(message)}); }

    /// Takes the sessions and the end of the ledger from a checkpoint. For Clients::apply_snapshot().
    void jump_to(const Snapshot& snapshot) {
        sessions.reset(snapshot);
        tip.round = snapshot.round;
        tip.sequence = snapshot.sequence;
        tip.wall_us = snapshot.wall_us;
        period_has_text = snapshot.sequence.value != 0;
    }
    /// Moves `tip` over the next result, and changes the sessions as it says. For Clients::apply_round(), which
    /// also answers the clients.
    void advance(const RoundResult& result) {
        ANEL_ASSERT(result.continues(tip.round));
        sessions.forget_ended();
        for (const auto& change : result.changes) sessions.change(change);
        if (!config.rotation.same_period(tip.wall_us, result.wall_us)) period_has_text = false;
        if (result.count > 0) period_has_text = true;
        tip.segment = result.segment;
        tip.round = result.round;
        tip.sequence = Sequence{result.first.value + result.count - 1};
        tip.wall_us = result.wall_us;
    }
};

/// Makes `soonest` the earlier of two deadlines, if there is another one.
inline void sooner(std::optional<Instant>& soonest, std::optional<Instant> other) {
    if (other && (!soonest || *other < *soonest)) soonest = other;
}

}  // namespace anel
