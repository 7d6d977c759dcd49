// Writes decided rounds to this machine's copy on a thread of its own, so that the ring does not wait for this disk.
//
// For example, round 7 is decided, and the copy needs a new segment for it, which takes three syncs. Meanwhile the ring
// decides rounds 8 and 9, and they wait here. If the node is killed now, it reads all three from the log again.
#pragma once

#include <deque>
#include <mutex>

#include "ring/services/replicated/local_copy.hpp"

namespace anel {

/// Calls come one after the other. After the first error of the copy nothing more is written, and check() returns it.
class CopyThread {
public:
    /// If this much waits for a slow disk, add() waits, too. Then the ring goes at the pace of that disk.
    static constexpr std::uint64_t waiting_bytes_max = 16 * 1024 * 1024;

    explicit CopyThread(std::unique_ptr<LocalCopy> copy);
    CopyThread(const CopyThread&) = delete;
    CopyThread& operator=(const CopyThread&) = delete;
    ~CopyThread();  ///< writes all that was added

    /// Takes the round that continues end().
    void add(LoggedRound round);
    /// Where the copy ends, and what the newest file of its output holds, once all that was added is written.
    [[nodiscard]] const Position& end() const { return end_.position; }
    [[nodiscard]] const OutputFill& fill() const { return end_.fill; }
    [[nodiscard]] Result<void> check() const;

    // These wait until all that was added is written, and then ask the copy.
    [[nodiscard]] Result<void> make_durable();
    [[nodiscard]] Result<History> read(Round applied);
    [[nodiscard]] Result<void> check_contains(const Tip& known);
    [[nodiscard]] bool has_free_space(std::size_t bytes);

private:
    using Lock = std::unique_lock<Mutex>;
    void run();
    void write_next(Lock& lock);
    /// The thread does not use the copy for as long as the caller has this lock.
    [[nodiscard]] Lock wait_idle();

    std::unique_ptr<LocalCopy> copy_;
    FileLedger::End end_;
    mutable Mutex mutex_;  ///< guards all that follows
    Condition changed_;
    std::deque<LoggedRound> waiting_;
    std::uint64_t waiting_bytes_ = 0;  ///< of their records, and of the one that is being written
    std::optional<Error> error_;
    bool stop_ = false;
    Thread thread_;  ///< last: starts after all other members are constructed
};

}  // namespace anel
