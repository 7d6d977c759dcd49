// This machine's replica of a replicated ledger. It is an ordinary data folder with output.txt, a journal and
// checkpoints, so `tail`, the feed, `anel verify` and `anel backup` all work on it.
//
// The replicated log determines its contents, and only this node writes to it. Rounds lost in a crash or power failure
// are fetched from the log again and written at the same offsets.
#pragma once

#include <atomic>
#include <deque>
#include <memory>
#include <mutex>

#include "ring/core/checkpoint_backlog.hpp"
#include "ring/core/snapshot_builder.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/replication/engine.hpp"
#include "store/replication/log/log_entry.hpp"

namespace anel {

class LocalReplica {
public:
    struct Options {
        std::filesystem::path folder;
        LedgerId id;  ///< the id of the existing or new ledger
        /// `format` and `settings` apply only to a new folder.
        OutputFormat format = OutputFormat::classic;
        OutputSettings settings{};
        /// A checkpoint is due after this many journal bytes or rounds. A segment may hold twice as many bytes.
        std::uint64_t checkpoint_bytes = 32 * 1024 * 1024;
        std::uint64_t checkpoint_rounds = 10'000;
        SyncTookCallback sync_took;
        std::optional<BootId> boot;  ///< overrides the machine's boot id in tests
        WarningCallback warn{};
        IdempotencyLimits idempotency{};  ///< as in NodeConfig
    };
    /// Returns the id of the folder's ledger, or nullopt if it has none yet.
    /// Fails with `folder_unusable` if the folder cannot be opened or is marked as moved or unfinished, or like
    /// LedgerFile::open() or check_no_remains().
    static Result<std::optional<LedgerId>> id_of(const std::filesystem::path& folder);
    /// Fails with `folder_unusable` if, for example, another node is running on the folder.
    /// Also fails like FileLedger::open() or FileLedger::grant(), or like repair() while it adopts a copy.
    static Result<std::unique_ptr<LocalReplica>> open(Options options);

    [[nodiscard]] const std::filesystem::path& folder() const { return options_.folder; }
    [[nodiscard]] LedgerId id() const { return options_.id; }
    [[nodiscard]] OutputFormat format() const { return ledger_->format(); }
    [[nodiscard]] const DataFolder& folders() const { return ledger_->folders(); }
    /// Returns the starting point for a new log, or nullopt if this folder is not allowed to create one.
    /// Fails with `io_failed`.
    Result<std::optional<LogStart>> start_of_new_log() const;
    /// Records that the folder belongs to a log. After this, it can neither create another log nor run as a standalone
    /// ring.
    /// Fails with `disk_full`, `io_failed` or `sync_failed`.
    Result<void> bind_to_log() const;

    /// Writes the round that follows end(). Any error is fatal to the node.
    /// Fails like FileLedger::rotate() or FileLedger::commit(), or with `sync_failed` if the disk has lost the round.
    Result<void> write(LoggedRound next);
    /// Starts a sync in the background.
    void sync();
    [[nodiscard]] std::uint64_t unsynced_bytes() const { return unsynced_bytes_; }

    // These functions can fail like those of FileLedger, to which they forward.
    Result<void> make_durable() { return ledger_->make_durable(segment_, round()); }
    Result<void> check() const { return ledger_->check(); }
    Result<void> remove_foreign_text() {
        return ledger_->has_foreign_text().transform([](bool) {});
    }
    Result<void> check_path() const { return ledger_->check_path(); }
    Result<History> read(Round applied) { return ledger_->read(applied); }
    Result<void> check_contains(const Tip& known) { return ledger_->check_contains(known); }
    [[nodiscard]] bool has_free_space(std::size_t bytes) { return ledger_->has_free_space(bytes); }
    [[nodiscard]] const FileLedger::End& end() const { return end_; }
    [[nodiscard]] Round round() const { return end_.position.round; }
    /// The last round that has been synced to this folder. Thread-safe.
    [[nodiscard]] Round stored() const { return stored_; }

private:
    explicit LocalReplica(Options options) : options_{std::move(options)} {}
    /// Adopts the folder if it is an intact copy from another machine, and returns whether it did.
    Result<bool> take_over() const;
    Result<void> start();
    void checkpoint();

    Options options_;
    std::optional<RegisterFiles> lock_;  ///< keeps other nodes from writing to this folder
    std::atomic<Round> stored_;
    std::unique_ptr<FileLedger> ledger_;
    /// The sessions and keys as of the last round, used for checkpoints.
    SnapshotBuilder snapshot_{options_.idempotency, env().random()};
    SegmentNumber segment_;
    FileLedger::End end_;
    // The number of bytes written since the last sync, segment rotation and checkpoint, respectively.
    std::uint64_t unsynced_bytes_ = 0;
    std::uint64_t segment_bytes_ = 0;
    CheckpointBacklog backlog_;
};

/// Builds the error for a replica that has lost a round after writing it.
[[nodiscard]] std::unexpected<Error> round_was_lost(Round round);

// Writes decided rounds to the local replica on a separate thread, so that the ring does not wait for this disk.
//
// For example, round 7 is decided, and the replica needs a new segment for it, which takes three syncs. Meanwhile the
// ring decides rounds 8 and 9, which are queued here. If the node is killed now, it reads all three from the log again.

/// Not thread-safe. After the replica's first error, nothing more is written, and check() returns that error.
/// All functions can fail like those of LocalReplica.
class ReplicaThread {
public:
    /// add() blocks once this much is queued, which slows the ring to the speed of this disk.
    static constexpr std::uint64_t waiting_bytes_max = 16 * 1024 * 1024;

    explicit ReplicaThread(std::unique_ptr<LocalReplica> replica);
    ReplicaThread(const ReplicaThread&) = delete;
    ReplicaThread& operator=(const ReplicaThread&) = delete;
    ~ReplicaThread();  ///< flushes the queue

    /// Queues the round that follows end().
    void add(LoggedRound round);
    /// The replica's end position and the state of its newest output file, including queued rounds.
    [[nodiscard]] const Position& end() const { return end_.position; }
    [[nodiscard]] const OutputFill& fill() const { return end_.fill; }
    Result<void> check() const;

    // These functions flush the queue, and then call the replica.
    Result<void> make_durable();
    Result<History> read(Round applied);
    Result<void> check_contains(const Tip& known);
    [[nodiscard]] bool has_free_space(std::size_t bytes);

private:
    using Lock = std::unique_lock<Mutex>;
    void run();
    void write_next(Lock& lock);
    /// @param bytes  what the work counts for in `waiting_bytes_`
    void work_unlocked(Lock& lock, std::uint64_t bytes, const std::function<Result<void>()>& work);
    /// The thread does not touch the replica while the caller holds the returned lock.
    [[nodiscard]] Lock wait_idle();

    std::unique_ptr<LocalReplica> replica_;
    FileLedger::End end_;
    mutable Mutex mutex_;  ///< guards the members below
    Condition changed_;
    std::deque<LoggedRound> waiting_;
    std::uint64_t waiting_bytes_ = 0;  ///< the size of the queued records, including the one being written
    std::optional<Error> error_;
    bool stop_ = false;
    Thread thread_;  ///< declared last because it uses the other members
};

}  // namespace anel
