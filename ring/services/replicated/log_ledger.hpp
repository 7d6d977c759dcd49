// The ledger of a ring that spans machines: a replicated log decides, and each machine stores a copy of everything.
//
// For example, node 1 holds the token and decides round 7 while the log ends at position 40. It appends the round after
// position 40. The engine takes it and answers: the round is decided, and on the disks of a majority. Nodes 0 and 2
// read position 41 and write the round to their own output.txt, at the same bytes.
//
// Had node 2 been granted an epoch just before, position 41 would hold that grant. The engine would refuse node 1,
// which reads the grant and leaves its epoch.
#pragma once

#include <functional>
#include <memory>
#include <mutex>

#include "ring/services/replicated/copy_thread.hpp"
#include "ring/services/replicated/find_start.hpp"
#include "ring/services/replicated/log_entry.hpp"

namespace anel {

/// Calls wait for the engine, for as long as that takes: nothing is decided by a timeout. stop() ends them.
class LogLedger final : public Ledger {
public:
    struct Options {
        OutputRotation rotation;
        DurableCallback durable;  ///< called with the error if the copy cannot follow the log any more
        /// After this long the node checks again whether it is the same log, also if no server has ended its
        /// connection.
        std::chrono::milliseconds sure_for{1000};
    };
    /// Continues where the copy ends. The errors are those of find_start().
    [[nodiscard]] static Result<std::unique_ptr<LogLedger>> open(std::unique_ptr<ReplicatedLog> log,
                                                                 std::unique_ptr<LocalCopy> copy, const LogStart& start,
                                                                 Options options);
    ~LogLedger() override;
    [[nodiscard]] Result<void> finish(Round applied) override;
    void stop() override;

    [[nodiscard]] LedgerId id() const override { return start_.id; }
    [[nodiscard]] Result<History> read(Round applied) override;
    [[nodiscard]] Result<History> read_until(Round applied, Epoch epoch) override;
    [[nodiscard]] Result<void> check_contains(const Tip& known) override;
    [[nodiscard]] Result<Grant> grant(Epoch highest_named) override;
    /// There are no segments in the log. Each machine's copy has its own.
    [[nodiscard]] Result<SegmentNumber> rotate(SegmentNumber current, Round, std::optional<WallTime>) override {
        return current;
    }
    [[nodiscard]] Result<void> commit(SegmentNumber segment, RoundRecord&& record) override;
    [[nodiscard]] std::uint64_t committed_hash() const override { return committed_hash_; }
    /// A decided round is durable.
    void sync(SegmentNumber, Round, bool) override {}
    /// Each machine makes its own checkpoints.
    void checkpoint(Snapshot) override {}
    [[nodiscard]] bool has_free_space(std::size_t bytes) override;
    [[nodiscard]] Result<SegmentState> segment_state(SegmentNumber segment) override;
    [[nodiscard]] Result<SegmentState> last_known_state(SegmentNumber segment) override;

private:
    using Lock = std::unique_lock<Mutex>;
    /// When a poll of the log began, and on which connection.
    struct PollStamp {
        std::chrono::steady_clock::time_point at;
        std::uint64_t connection = 0;
    };
    LogLedger(std::unique_ptr<ReplicatedLog> log, std::unique_ptr<LocalCopy> copy, const LogStart& start,
              const StartInLog& from, Options options);
    void replicate();
    /// Takes an entry that the engine has delivered, unless this node has it already.
    [[nodiscard]] Result<void> take_delivered(Lock& lock, const ReplicatedLog::Entry& entry);
    /// Takes the next entry into the copy. Only after make_sure().
    [[nodiscard]] Result<void> take(const ReplicatedLog::Entry& entry);
    [[nodiscard]] Result<void> take_part(const LogEntry& part);
    [[nodiscard]] Result<void> take_grant(const LogEntry& grant);
    /// Appends after the last position that was read here. @return true: it is there, and taken. False: read on, and
    /// try again.
    [[nodiscard]] Result<bool> try_append(Lock& lock, const Blob& entry);
    /// The same for several entries, all under way at once. @return true: at least the first one is there
    [[nodiscard]] Result<bool> try_append(Lock& lock, std::size_t count,
                                          const std::function<Blob(std::size_t, const LogLink&)>& entry_after);
    /// Waits until more than `before` was read, or an append is due again.
    /// @param failed_attempts  counts the waits in a row in which nothing was read
    void read_on(Lock& lock, std::uint64_t before, unsigned& failed_attempts);
    /// Appends a barrier wherever the log ends, and fails the ledger if that is before what was read here.
    /// @return its position; none: no answer came
    std::optional<std::uint64_t> append_barrier(Lock& lock);
    /// Reads everything that was in the log when this was called.
    [[nodiscard]] Result<void> catch_up(Lock& lock);
    /// Waits for an entry that another node has told of. Only if it does not come, a barrier shows where the log ends.
    [[nodiscard]] Result<void> await_entry(Lock& lock, const std::function<bool()>& has_come);
    [[nodiscard]] Result<History> history_after(Round applied);
    /// Waits until this position was read, or the ledger has failed. @return false: nothing more comes
    [[nodiscard]] bool read_up_to(Lock& lock, std::uint64_t end);
    /// Why the ledger cannot be used any more: an error of the copy, or `cancelled` after stop().
    [[nodiscard]] Result<void> check() const;
    void fail(Error error);
    [[nodiscard]] LogEntry entry(LogEntry::Kind kind) const;

    // log_ledger_trust.cpp
    [[nodiscard]] PollStamp stamp() const { return {env().now(), log_->connections()}; }
    /// Whether there was no break since then: no new connection, and less time than `sure_for`.
    [[nodiscard]] bool is_recent(const std::optional<PollStamp>& then) const;
    /// Called when an entry or an ack has come, and before it is taken. On a new connection, after a silence, or if
    /// `sure_at_` is unset, it reads the last entry again, and fails the ledger if the log has another one there.
    [[nodiscard]] Result<void> make_sure(Lock& lock);
    /// Fails the ledger if the log ends before what was read here.
    void check_end(Lock& lock);
    /// Fails the ledger, with a line about what the folder has that the log lacks.
    void leave_other_log(Lock& lock);

    std::unique_ptr<ReplicatedLog> log_;
    LogStart start_;
    std::filesystem::path folder_;
    Options options_;
    Mutex appending_;  ///< one thread appends at a time. Nobody holds this together with `mutex_`
    Mutex mutex_;      ///< guards all that follows
    Condition moved_;
    CopyThread copy_;
    std::uint64_t position_ = 0;  ///< of the last entry that was taken
    Epoch epoch_;                 ///< of the last grant up to there
    std::uint64_t granted_ = 0;   ///< its position. To the core this is the segment of the epoch
    std::uint64_t writer_ = 0;    ///< its random number
    Bytes pieces_;                ///< of a round whose last part has not come
    std::uint32_t next_part_ = 0;
    std::uint64_t committed_hash_ = 0;  ///< only the caller of commit() uses it
    WallTime own_us_ = 0;               ///< as in OutputFill
    std::optional<LoggedRound> own_;    ///< the round that this node appends; it need not be decoded when it is there
    LogLink link_;                      ///< the last entry up to `position_` that counts
    /// When the log was last seen to be the one that was read here; none: it must be checked again.
    std::optional<PollStamp> sure_at_;
    bool is_other_log_ = false;  ///< it is not, so nothing more is taken
    std::chrono::steady_clock::time_point next_barrier_;
    std::optional<Error> error_;
    bool stopped_ = false;
    Thread consumer_;  ///< reads the log; starts after all other members are constructed
};

}  // namespace anel
