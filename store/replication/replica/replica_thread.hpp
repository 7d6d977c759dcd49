// Writes decided rounds to the local replica on a separate thread, so that the ring does not wait for this disk.
//
// For example, round 7 is decided, and the replica needs a new segment for it, which takes three syncs. Meanwhile the
// ring decides rounds 8 and 9, which are queued here. If the node is killed now, it reads all three from the log again.
#pragma once

#include <deque>
#include <mutex>

#include "store/replication/replica/local_replica.hpp"

namespace anel {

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
