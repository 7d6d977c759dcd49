// The ledger of a ring that spans machines. A replicated log decides the rounds, and each machine stores a full
// replica.
//
// For example, node 1 holds the token and appends round 7 on the condition that the log ends at position 40. Once the
// engine acks the append, the round is decided and on disk on a majority of servers. Nodes 0 and 2 read position 41 and
// write the round to their own output.txt, at the same offset.
//
// If node 2 had just been granted an epoch, position 41 would contain that grant. The engine would reject the append,
// and node 1 would read the grant and leave its epoch.
#pragma once

#include <atomic>
#include <deque>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "ring/core/ledger.hpp"
#include "store/replication/log/log_entry.hpp"
#include "store/replication/replica/find_start.hpp"
#include "store/replication/replica/local_replica.hpp"

namespace anel {

// Keeps the results of the log's latest rounds in memory, so that a view change does not wait for the replica's disk.
//
// For example, node 2 has applied round 90 and has read the log up to round 95, but its slow disk has stored only 60
// rounds. When the view changes, the node gets rounds 91 to 95 from here, and stays in the ring.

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

/// Calls wait indefinitely for the servers, so a timeout never leaves their outcome unknown. Use stop() to cancel them.
///
/// All functions can fail like those of Ledger. They fail with `cancelled` after stop(), and with `unreachable`,
/// `ledger_damaged` or `folder_unusable` if the log has lost entries, is corrupt or no longer matches the replica.
class LogLedger final : public Ledger {
public:
    struct Options {
        OutputRotation rotation;
        DurableCallback durable;  ///< called with an error if the replica can no longer follow the log
        /// How long a successful verify_log_identity() remains valid if the connection stays up.
        std::chrono::milliseconds verification_ttl{1000};
    };
    /// Resumes from the end of the replica. Fails like find_start() or LocalReplica::bind_to_log().
    static Result<std::unique_ptr<LogLedger>> open(std::unique_ptr<ReplicatedLog> log,
                                                   std::unique_ptr<LocalReplica> replica, const LogStart& start,
                                                   Options options);
    ~LogLedger() override;
    Result<void> finish(Round applied) override;
    void stop() override;

    [[nodiscard]] LedgerId id() const override { return start_.id; }
    Result<History> read(Round applied) override;
    Result<History> read_until(Round applied, Epoch epoch) override;
    Result<void> check_contains(const Tip& known) override;
    Result<Grant> grant(Epoch highest_named) override;
    /// The log has no segments. Each replica manages its own.
    Result<SegmentNumber> rotate(SegmentNumber current, Round, std::optional<WallTime>) override { return current; }
    Result<void> commit(SegmentNumber segment, RoundRecord&& record) override;
    [[nodiscard]] std::uint64_t committed_hash() const override { return committed_hash_; }
    /// Does nothing, because a round is already durable when it is decided.
    void sync(SegmentNumber, Round, bool) override {}
    /// Does nothing, because each replica writes its own checkpoints.
    void checkpoint(Snapshot) override {}
    [[nodiscard]] bool has_free_space(std::size_t bytes) override;
    Result<SegmentState> segment_state(SegmentNumber segment) override;
    Result<SegmentState> last_known_state(SegmentNumber segment) override;
    /// The last round that was read from the log since this ledger was opened. Never blocks.
    [[nodiscard]] Round received() const { return received_; }

private:
    using Lock = std::unique_lock<Mutex>;
    /// When a poll of the log began, and on which connection.
    struct PollStamp {
        std::chrono::steady_clock::time_point at;
        std::uint64_t connection = 0;
    };
    LogLedger(std::unique_ptr<ReplicatedLog> log, std::unique_ptr<LocalReplica> replica, const LogStart& start,
              const StartInLog& from, Options options);
    void replicate();
    /// Applies an entry that the engine delivered, unless it was already applied.
    Result<void> take_delivered(Lock& lock, const ReplicatedLog::Entry& entry);
    /// Applies the next entry to the replica. Call verify_log_identity() first.
    Result<void> take(const ReplicatedLog::Entry& entry);
    Result<void> take_part(const LogEntry& part);
    Result<void> take_grant(const LogEntry& grant);
    /// Appends right after the last position that we have read. Returns true if the entry was appended and applied.
    /// Otherwise the caller should read further and retry.
    Result<bool> try_append(Lock& lock, const Blob& entry);
    /// Pipelines several appends. Returns true if at least the first one succeeded.
    Result<bool> try_append(Lock& lock, std::size_t count,
                            const std::function<Blob(std::size_t, const LogLink&)>& entry_after);
    /// Waits until we have read past `before`, or it is time to retry the append.
    /// @param failed_attempts  counts consecutive waits without progress
    void wait_for_progress(Lock& lock, std::uint64_t before, unsigned& failed_attempts);
    /// Appends a barrier unconditionally. If it is stored at a position that we have already read, the log was rolled
    /// back, which is a fatal error.
    /// @return the barrier's position, or nullopt on timeout
    std::optional<std::uint64_t> append_barrier(Lock& lock);
    /// Reads everything that was in the log when this was called.
    Result<void> catch_up(Lock& lock);
    /// Waits for an entry that another node has already seen. If it does not arrive, appends a barrier to find the end
    /// of the log.
    Result<void> await_entry(Lock& lock, const std::function<bool()>& has_arrived);
    /// Waits until the replica has written all rounds, and reads them from its folder.
    Result<History> read_replica(Round applied);
    /// Sets the log's segment and epoch, which the core uses instead of the replica's.
    [[nodiscard]] History with_log_numbers(History history) const;
    /// Waits until this position has been read or the ledger fails. Returns false if the log no longer has it.
    [[nodiscard]] bool read_up_to(Lock& lock, std::uint64_t end);
    /// Returns the replica's error if it has failed, or `cancelled` after stop().
    Result<void> check() const;
    void fail(Error error);
    [[nodiscard]] LogEntry entry(LogEntry::Kind kind) const;

    // Verification of the log's identity.
    [[nodiscard]] PollStamp stamp() const { return {env().now(), log_->connections()}; }
    /// Whether we are still on the same connection and less than `verification_ttl` has passed.
    [[nodiscard]] bool is_recent(const std::optional<PollStamp>& then) const;
    /// Checks that the log has not been rolled back or replaced, by reading the last applied entry again. A mismatch is
    /// a fatal error. The read is skipped if the log was recently verified on the same connection. Call this before
    /// applying an entry or trusting an ack.
    Result<void> verify_log_identity(Lock& lock);
    /// Reports a fatal error if the log now ends before the last position that we have read.
    void check_end(Lock& lock);
    /// Reports a fatal error because the log was replaced. The error explains which local messages may be missing from
    /// the new log.
    void leave_other_log(Lock& lock);

    std::unique_ptr<ReplicatedLog> log_;
    LogStart start_;
    std::filesystem::path folder_;
    Options options_;
    Mutex appending_;  ///< serializes appends; never held together with `mutex_`
    Mutex mutex_;      ///< guards the members below
    Condition moved_;
    ReplicaThread replica_;
    RecentRounds recent_{replica_.end()};
    std::uint64_t position_ = 0;  ///< the position of the last applied entry
    Epoch epoch_;                 ///< the epoch of the last applied grant
    std::uint64_t granted_ = 0;   ///< the log position of the last grant; the core uses it as the segment number
    std::uint64_t writer_ = 0;    ///< the random number that identifies the writer of the last grant
    Bytes pieces_;                ///< the parts received so far of an incomplete round
    std::uint32_t next_part_ = 0;
    std::atomic<Round> received_;
    std::uint64_t committed_hash_ = 0;  ///< used only by the thread that calls commit()
    WallTime own_us_ = 0;               ///< the timestamp of the last round that this node committed
    std::optional<LoggedRound> own_;    ///< the round being appended, kept to avoid decoding it again
    LogLink link_;                      ///< the last valid entry up to `position_`
    /// When the log's identity was last verified. Unset if it must be verified again.
    std::optional<PollStamp> verified_at_;
    bool is_other_log_ = false;  ///< the log was replaced, so no more entries are applied
    std::chrono::steady_clock::time_point next_barrier_;
    std::optional<Error> error_;
    bool stopped_ = false;
    Thread consumer_;  ///< reads the log; starts after all other members are constructed
};

}  // namespace anel
