// The core's interface to the shared ledger. FileLedger (ring/ledger) implements it on a shared folder, LogLedger
// (store/replication) on a replicated log, and the simulator in memory.
#pragma once

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "anel/ids.hpp"
#include "common/base/result.hpp"
#include "common/base/shared_queue.hpp"
#include "common/protocol/sequence_runs.hpp"

namespace anel {

/// Round timestamps never decrease, unless the previous round is more than five minutes ahead of the writer's clock. In
/// that case one of the clocks must be wrong, and the writer uses its own time.
///
/// For example, if the previous round is stamped 12:00:03 and the writer's clock reads 12:00:01, the new round is also
/// stamped 12:00:03. But if the previous round is dated 2090, the new round is stamped 12:00:01.
inline constexpr WallTime clock_wrong_from_us = std::int64_t{5} * 60 * 1'000'000;
[[nodiscard]] constexpr WallTime time_of_round(WallTime now, WallTime before) {
    return before - now > clock_wrong_from_us ? now : std::max(now, before);
}

/// The session state that the ledger stores for one client id.
struct SessionEntry {
    Instance instance;
    Round session_epoch;       ///< the round that created the session or transferred it to this instance
    ClientSequence last;       ///< the last client sequence written, or 0
    Sequence sequence;         ///< ledger sequence of `last`
    Round round;               ///< the last round that changed this session
    WallTime wall_us = 0;      ///< the time of `round`, but at least 1
    ClientSequence inherited;  ///< the last client sequence written by earlier instances of this client
    /// The hash of the record for `round`. A record cannot contain its own hash, so set_hash() fills this in later.
    /// Comparisons ignore it.
    std::uint64_t hash = 0;
    bool is_ephemeral = false;  ///< see HelloRequest::ephemeral

    friend bool operator==(const SessionEntry& one, const SessionEntry& other) {
        const auto recorded = [](const SessionEntry& of) {
            return std::tie(of.instance, of.session_epoch, of.last, of.sequence, of.round, of.wall_us, of.inherited,
                            of.is_ephemeral);
        };
        return recorded(one) == recorded(other);
    }
};

/// A round's change to one session. Applying it is idempotent.
struct SessionChange {
    std::string client_id;
    std::optional<SessionEntry> session;  ///< the new state, or nullopt if the session has ended
    SequenceRuns runs;  ///< the ledger sequences of the session's messages in this round, up to `session->last`
    friend bool operator==(const SessionChange&, const SessionChange&) = default;
};

/// Identifies a keyed request. All fields are truncated SHA-256 hashes.
struct KeyDigest {
    std::uint64_t id_high = 0;  ///< with `id_low`, the hash of the idempotency key and the names that it belongs to
    std::uint64_t id_low = 0;
    std::uint64_t body = 0;    ///< tells a repeat from another request with the same key
    std::uint32_t client = 0;  ///< of Sender::first_id; 0 if the node made the key up, so nobody can repeat it
    std::uint32_t scope = 0;   ///< of the scope that the client chose, such as the name of a gateway token

    using Id = std::pair<std::uint64_t, std::uint64_t>;
    [[nodiscard]] Id id() const { return {id_high, id_low}; }
    [[nodiscard]] bool is_repeatable() const { return client != 0; }
    friend bool operator==(const KeyDigest&, const KeyDigest&) = default;
};

/// An idempotency key, and where the messages of its request are stored. The on-disk layout matches this struct.
///
/// A node numbers the keys that it makes up in `id_low`, and each belongs to one message. An entry with such a key
/// stands for `count` consecutive keys.
struct StoredKey {
    KeyDigest digest;
    Sequence first;  ///< the messages have consecutive sequences
    std::uint64_t count = 0;
    Round round;
    WallTime wall_us = 0;    ///< the time of `round`
    std::uint64_t hash = 0;  ///< like SessionEntry::hash
    friend bool operator==(const StoredKey&, const StoredKey&) = default;

    /// Returns true if `next` has the made-up key and the sequence that follow this entry's last.
    [[nodiscard]] bool is_continued_by(const StoredKey& next) const {
        return !digest.is_repeatable() && !next.digest.is_repeatable() &&
               next.digest.id() == KeyDigest::Id{digest.id_high, digest.id_low + count} &&
               next.first.value == first.value + count;
    }
    /// Returns the part of this entry that belongs to the given key, if any.
    [[nodiscard]] std::optional<StoredKey> part_of(const KeyDigest& wanted) const {
        if (digest.is_repeatable()) return wanted.id() == digest.id() ? std::optional{*this} : std::nullopt;
        const auto index = wanted.id_low - digest.id_low;
        if (wanted.id_high != digest.id_high || index >= count) return std::nullopt;
        return StoredKey{wanted, Sequence{first.value + index}, 1, round, wall_us, hash};
    }
};

/// Stores a round's hash in its sessions and keys, for use in their acks.
/// @param round  a record or a result
void set_hash(auto& round, std::uint64_t hash) {
    for (auto& change : round.changes) {
        if (change.session) change.session->hash = hash;
    }
    for (auto& key : round.keys) key.hash = hash;
}

/// A round to be committed. The ledger adds the output offset, checksums, and the previous record's hash.
struct RoundRecord {
    Round round;
    Sequence first;           ///< the first message's ledger sequence, or the next unused one if the round is empty
    std::uint64_t count = 0;  ///< the number of messages; 0 if the round only changes sessions or rotates the output
    WallTime wall_us = 0;
    std::string text;  ///< the bytes for output.txt
    std::vector<SessionChange> changes;
    std::vector<StoredKey> keys{};  ///< in the order of their messages
    friend bool operator==(const RoundRecord&, const RoundRecord&) = default;
};

/// The summary of a decided round that nodes exchange, which omits the text. It may also cover several consecutive
/// rounds (token/results.hpp).
struct RoundResult {
    SegmentNumber segment;
    Round round;  ///< the last round covered
    Sequence first;
    std::uint64_t count = 0;
    WallTime wall_us = 0;
    std::uint64_t output_bytes = 0;
    std::vector<SessionChange> changes;
    std::uint64_t rounds = 1;
    std::vector<StoredKey> keys{};  ///< in the order of their messages
    /// Returns true if this result includes the round that follows `applied`.
    [[nodiscard]] bool continues(Round applied) const {
        return round > applied && round.value - applied.value <= rounds;
    }
    friend bool operator==(const RoundResult&, const RoundResult&) = default;
};

/// A position at the end of the ledger. In a History, it is the last decided round. In a Context, it is the last round
/// that this node has applied, which may be older.
struct Tip {
    SegmentNumber segment;  ///< the newest segment known to this node
    Epoch epoch;            ///< the epoch of `segment`
    Round round;            ///< the last decided round, or 0
    Sequence sequence;      ///< the last message's sequence, or 0
    WallTime wall_us = 0;   ///< the time of `round`
    friend bool operator==(const Tip&, const Tip&) = default;
};

/// All sessions and idempotency keys as of `round`, with the least recently used session first.
struct Snapshot {
    Round round;
    Sequence sequence;
    WallTime wall_us = 0;
    std::vector<std::pair<std::string, SessionEntry>> sessions;
    SharedQueue<StoredKey> keys{};  ///< see IdempotencyTable::all()
    WallTime window_start_us = 0;   ///< see IdempotencyTable::window_start_us()
    friend bool operator==(const Snapshot&, const Snapshot&) = default;
};

/// The rounds that a node needs in order to catch up with the ledger. If the journal no longer contains all of them,
/// the history starts with a snapshot from a checkpoint.
struct History {
    std::optional<Snapshot> snapshot;
    std::vector<RoundResult> rounds;
    Tip tip;
    /// True if the journal has so many segments that a checkpoint is needed. This can happen in an idle ring too,
    /// because every epoch creates a segment.
    bool has_many_segments = false;
    /// Takes the place of a large `snapshot`, so that a running node can free its own table of keys before it reads
    /// this one. The Driver calls it.
    std::function<Result<Snapshot>()> read_snapshot{};
    Round snapshot_round{};  ///< the round of the snapshot that `read_snapshot` returns
};

/// A new epoch. The ledger grants each epoch to only one candidate.
struct Grant {
    Epoch epoch;
    SegmentNumber segment;
};

/// The progress of a journal segment, as recorded by the counters in its first page.
struct SegmentState {
    bool sealed = false;
    Round decided;  ///< the last round decided in this segment or an earlier one
    Round durable;  ///< every round up to here is durable
};

/// The interface through which a node reads and writes the shared ledger. Calls must not overlap, except where noted.
/// The errors `sync_failed`, `io_failed`, `ledger_damaged` and `modified_externally` are fatal, while `epoch_must_end`,
/// `cancelled`, `newer_epoch` and `disk_full` are expected. docs/internals/design.md, section 6, explains what each call does on
/// disk and why it is safe to retry.
///
/// All functions can fail with the errors above, or with `unsupported`, `folder_unusable` or `unreachable`, which are
/// also fatal. Only grant() returns `newer_epoch`, and only commit() returns `output_full`.
class Ledger {
public:
    Ledger() = default;
    Ledger(const Ledger&) = delete;
    Ledger& operator=(const Ledger&) = delete;
    virtual ~Ledger() = default;

    [[nodiscard]] virtual LedgerId id() const = 0;

    /// Returns everything decided after round `applied`. Pass 0 at startup.
    virtual Result<History> read(Round applied) = 0;
    /// Like read(), but may omit rounds decided since the given epoch began. This saves a remote ledger the extra
    /// append that it needs to guarantee an up-to-date read.
    virtual Result<History> read_until(Round applied, Epoch /*epoch*/) { return read(applied); }

    /// Verifies that the ledger still contains the last round that this node applied (guarantee S7 in docs/internals/design.md).
    /// The node may have received that round on the token without ever reading it from the ledger. Any error is fatal.
    virtual Result<void> check_contains(const Tip& /*known*/) { return {}; }

    /// Grants a new epoch to this node. First seals the newest segment, so that the previous epoch cannot decide any
    /// more rounds. Then syncs that segment, completes any unfinished write to output.txt, and creates the new epoch's
    /// first segment. Fails with `newer_epoch` if the ledger has an epoch above `highest_named`, or with
    /// `epoch_must_end` if another candidate won the race.
    /// @param highest_named  the highest epoch known to the candidate, including epochs that other nodes reported to it
    virtual Result<Grant> grant(Epoch highest_named) = 0;

    /// Starts a new segment in the same epoch, after round `last`. Fails with `epoch_must_end` if another node sealed
    /// the current segment, or if this node sealed it but could not create the next one. Fails with `disk_full` if
    /// there is no space for a new segment, in which case the current one stays in use.
    /// @param new_output  if set, also starts a new output file whose first round has this time
    virtual Result<SegmentNumber> rotate(SegmentNumber current, Round last, std::optional<WallTime> new_output) = 0;

    /// Decides the round and writes it to output.txt. Only one node can succeed for each round. Errors:
    /// - `disk_full`: nothing was decided.
    /// - `output_full`: rotate the output file and retry. The record is left unchanged.
    /// - `epoch_must_end`: another node won the race, or the round was decided but its text did not fit on the disk. In
    ///   the latter case, the next grant writes the text.
    virtual Result<void> commit(SegmentNumber segment, RoundRecord&& record) = 0;
    /// Returns the record's hash after a successful commit(), or 0 if this ledger does not store hashes.
    [[nodiscard]] virtual std::uint64_t committed_hash() const { return 0; }

    /// Starts syncing all rounds up to `round`, and notifies the ledger's owner on completion.
    /// @param is_idle  true if the caller has no other work, which allows a fast sync to run on the calling thread
    virtual void sync(SegmentNumber segment, Round round, bool is_idle) = 0;

    /// Starts writing a checkpoint. The file gets its final name once all the rounds that it covers are durable.
    virtual void checkpoint(Snapshot snapshot) = 0;

    /// Returns true if the journal's file system has room for a file of this size.
    [[nodiscard]] virtual bool has_free_space(std::size_t bytes) = 0;

    virtual Result<SegmentState> segment_state(SegmentNumber segment) = 0;
    /// Like segment_state(), but does not contact other machines, so the result may be stale.
    virtual Result<SegmentState> last_known_state(SegmentNumber segment) { return segment_state(segment); }

    /// Switches to any newer files that other nodes have created. Otherwise, an idle node would keep deleted files
    /// open, and would have to switch during the next view change, which would slow down recovery.
    virtual Result<void> refresh() { return {}; }
    /// Returns true if another program has appended to the output of an idle ring. The next grant removes that text.
    /// Call this about once a second.
    virtual Result<bool> has_foreign_text() { return false; }
    /// Returns true if committing a round may currently block on a disk sync or on the network.
    [[nodiscard]] virtual bool may_block() const { return true; }

    /// Called after the node has left the ring cleanly. If the folder is a replica and the servers are reachable,
    /// brings the replica up to round `applied`. May run concurrently with another call.
    virtual Result<void> finish(Round /*applied*/) { return {}; }
    /// Called when the node is exiting, so that a slow call can abort with `cancelled` or `epoch_must_end`. May run
    /// concurrently with another call.
    virtual void stop() {}
};

}  // namespace anel
