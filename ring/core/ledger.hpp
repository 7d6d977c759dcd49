// What the core knows of the shared ledger: the values that it exchanges with it, and the interface. FileLedger
// (ring/ledger) implements it on the shared folder, LogLedger (ring/services/replicated) on several machines, and the simulator
// in memory.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "anel/ids.hpp"
#include "common/result.hpp"
#include "common/sequence_runs.hpp"

namespace anel {

/// The time of a round. It never goes back from one round to the next, unless the last one is more than five minutes
/// ahead of the writer's clock. Then some clock was wrong, and the ledger does not wait until that time has really
/// come.
///
/// For example, the last round has 12:00:03. A writer whose clock says 12:00:01 gives its round 12:00:03, too. But if a
/// node with a wrong clock wrote the last round with the year 2090, the next round has the writer's own time again.
inline constexpr WallTime clock_wrong_from_us = std::int64_t{5} * 60 * 1'000'000;
[[nodiscard]] constexpr WallTime time_of_round(WallTime now, WallTime before) {
    return before - now > clock_wrong_from_us ? now : std::max(now, before);
}

/// What the ledger knows of one client id.
struct SessionEntry {
    Instance instance;
    Round session_epoch;       ///< the round that created the session or gave it this instance
    ClientSequence last;       ///< the last client sequence that was written; 0: none
    Sequence sequence;         ///< ledger sequence of `last`
    Round round;               ///< the last round that changed it
    WallTime wall_us = 0;      ///< of that round; says how long the session was idle
    ClientSequence inherited;  ///< client sequences up to here belong to messages of earlier instances
    /// Of the record of `round`. No record can contain its own hash, so set_hash() fills this in afterwards,
    /// and it does not count when sessions are compared.
    std::uint64_t hash = 0;
    friend bool operator==(const SessionEntry& one, const SessionEntry& other) {
        const auto recorded = [](const SessionEntry& of) {
            return std::tie(of.instance, of.session_epoch, of.last, of.sequence, of.round, of.wall_us, of.inherited);
        };
        return recorded(one) == recorded(other);
    }
};

/// How a round changed one session. Applying it twice is the same as applying it once.
struct SessionChange {
    std::string client_id;
    std::optional<SessionEntry> session;  ///< none: it has ended
    SequenceRuns runs;  ///< the ledger sequences of its messages in the round, which end with `session->last`
    friend bool operator==(const SessionChange&, const SessionChange&) = default;
};

/// Stores the hash of a round's record in the sessions that the round changed. Their acks pass it on.
inline void set_hash(std::vector<SessionChange>& changes, std::uint64_t hash) {
    for (auto& change : changes) {
        if (change.session) change.session->hash = hash;
    }
}

/// A round as it is decided. The ledger adds its offset in the output, checksums, and the hash of the record before.
struct RoundRecord {
    Round round;
    Sequence first;           ///< ledger sequence of the first message. If there is none, of the next one to come
    std::uint64_t count = 0;  ///< number of messages; 0: only sessions changed or a period ended, and it has no text
    WallTime wall_us = 0;
    std::string text;  ///< the bytes for output.txt
    std::vector<SessionChange> changes;
    friend bool operator==(const RoundRecord&, const RoundRecord&) = default;
};

/// A decided round as nodes report it to each other: everything but its text. Or several rounds in a row:
/// token/results.hpp.
struct RoundResult {
    SegmentNumber segment;
    Round round;  ///< of several, the last
    Sequence first;
    std::uint64_t count = 0;
    WallTime wall_us = 0;
    std::uint64_t output_bytes = 0;
    std::vector<SessionChange> changes;
    std::uint64_t rounds = 1;
    /// Whether it covers the round after `applied`.
    [[nodiscard]] bool continues(Round applied) const {
        return round > applied && round.value - applied.value <= rounds;
    }
    friend bool operator==(const RoundResult&, const RoundResult&) = default;
};

/// The end of the ledger as a node knows it. In a History it is the end itself. In the Context of the core it is the
/// last round that this node has applied, which may be older.
struct Tip {
    SegmentNumber segment;  ///< the newest one that this node knows
    Epoch epoch;            ///< of that segment
    Round round;            ///< the last one that was decided; 0: none
    Sequence sequence;      ///< of the last message; 0: there is none
    WallTime wall_us = 0;   ///< of the last round
    friend bool operator==(const Tip&, const Tip&) = default;
};

/// The whole session table after `round`. The session that was idle for longest comes first.
struct Snapshot {
    Round round;
    Sequence sequence;
    WallTime wall_us = 0;
    std::vector<std::pair<std::string, SessionEntry>> sessions;
    friend bool operator==(const Snapshot&, const Snapshot&) = default;
};

/// What was decided after a given round. If the journal does not reach back that far, it begins with the snapshot of a
/// checkpoint.
struct History {
    std::optional<Snapshot> snapshot;
    std::vector<RoundResult> rounds;
    Tip tip;
    /// The journal has so many segments that a checkpoint is due. Each epoch leaves one, even without any round.
    bool has_many_segments = false;
};

/// An epoch. It is granted to one candidate only.
struct Grant {
    Epoch epoch;
    SegmentNumber segment;
};

/// What the two counters in the first page of a segment (its "words") say, as round numbers.
struct SegmentState {
    bool sealed = false;
    Round decided;  ///< the last round that was decided in it or before it
    Round durable;  ///< every round up to here is durable
};

/// The shared ledger as one node sees it. Calls come one after the other. The errors `sync_failed`, `io_failed`,
/// `ledger_damaged` and `modified_externally` end the node. `fenced`, `cancelled`, `newer_epoch` and `disk_full` are expected.
/// docs/DESIGN.md, section 6, says what each call does on the volume, and why each may be repeated.
class Ledger {
public:
    Ledger() = default;
    Ledger(const Ledger&) = delete;
    Ledger& operator=(const Ledger&) = delete;
    virtual ~Ledger() = default;

    [[nodiscard]] virtual LedgerId id() const = 0;

    /// Everything that was decided after the round `applied`, which is 0 for a node that starts.
    [[nodiscard]] virtual Result<History> read(Round applied) = 0;
    /// As read(), but the rounds since the beginning of this epoch may be missing. That spares a remote ledger a barrier.
    [[nodiscard]] virtual Result<History> read_until(Round applied, Epoch /*epoch*/) { return read(applied); }

    /// Checks that the ledger still has the last round that this node has applied (S7). The node may know it
    /// from the token alone. An error ends the node.
    [[nodiscard]] virtual Result<void> check_contains(const Tip& /*known*/) { return {}; }

    /// Gives this node, a candidate, a new epoch. Seals the newest segment, so that the last epoch can decide nothing
    /// more, makes everything in it durable, writes to output.txt what the last holder may have left unwritten, and
    /// makes the epoch's first segment. `newer_epoch`: the ledger has an epoch above `highest_named`. `fenced`: another
    /// candidate was first.
    /// @param highest_named  the highest epoch that the candidate knows, from the answers to its call or from before
    [[nodiscard]] virtual Result<Grant> grant(Epoch highest_named) = 0;

    /// Continues in a new segment of the same epoch, after round `last`. `fenced`: the segment was sealed by another
    /// node, or by this one, which then failed to make the next one. `disk_full`: there is no space for a new segment,
    /// and the present one stays in use.
    /// @param new_output  the output continues in a new file, too, whose first round has this time
    [[nodiscard]] virtual Result<SegmentNumber> rotate(SegmentNumber current, Round last,
                                                       std::optional<WallTime> new_output) = 0;

    /// Decides the round and writes it to output.txt. Only one node can succeed for a round. `disk_full`: nothing was
    /// decided. `output_full`: the round begins a new file of the output, so rotate first; the record is as it was.
    /// `fenced`: another node was first, or the round is decided and its text found no space after all. Then the next
    /// grant writes it.
    [[nodiscard]] virtual Result<void> commit(SegmentNumber segment, RoundRecord&& record) = 0;
    /// The hash of the record of the last commit(), if that has succeeded; 0 if this ledger stores no hashes.
    [[nodiscard]] virtual std::uint64_t committed_hash() const { return 0; }

    /// Begins to make every round up to `round` durable. The owner of the ledger is notified when that is done.
    /// @param is_idle  the caller has nothing else to do, so the ledger may do a short sync before it returns
    virtual void sync(SegmentNumber segment, Round round, bool is_idle) = 0;

    /// Begins a checkpoint. It gets its name when all that it covers is durable.
    virtual void checkpoint(Snapshot snapshot) = 0;

    /// Whether there is free space for a file of this size beside the journal.
    [[nodiscard]] virtual bool has_free_space(std::size_t bytes) = 0;

    [[nodiscard]] virtual Result<SegmentState> segment_state(SegmentNumber segment) = 0;
    /// The same without asking other machines, so it may be out of date.
    [[nodiscard]] virtual Result<SegmentState> last_known_state(SegmentNumber segment) {
        return segment_state(segment);
    }

    /// Moves on to the files that other nodes have begun. Without this, an idle node would keep removed files open, and
    /// the syncs of that move would delay the next view change.
    [[nodiscard]] virtual Result<void> refresh() { return {}; }
    /// Whether even the calls of a normal round may now have to wait for a sync or for other machines.
    [[nodiscard]] virtual bool may_block() const { return true; }

    /// The node has left the ring cleanly. If its folder is a replica, this completes it up to the round `applied`,
    /// provided that the servers answer. May be called while another call runs.
    [[nodiscard]] virtual Result<void> finish(Round /*applied*/) { return {}; }
    /// The node is exiting. A slow call may give up, with `cancelled` or `fenced`. May be called while another call
    /// runs.
    virtual void stop() {}
};

}  // namespace anel
