#include "store/replication/replica/local_replica.hpp"

#include <format>

#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/users/privilege.hpp"
#include "ring/ledger/check_start.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/repair/repair.hpp"
#include "store/replication/replica/replica_folder.hpp"

namespace anel {
namespace {

Instant time_of_env() { return Instant{std::chrono::duration_cast<Duration>(env().now().time_since_epoch())}; }

}  // namespace

std::unexpected<Error> round_was_lost(Round round) {
    return failure(ErrorCode::sync_failed, std::format("the disk lost round {} before it was synced", round.value),
                   "check the disk, and restart the node to fetch the round from the replicated log again");
}

Result<std::optional<LedgerId>> LocalReplica::id_of(const std::filesystem::path& folder) {
    const auto folders = ANEL_TRY(DataFolder::open(folder, Intent::read));
    if (folders.kind() == FolderKind::unfinished) return folders.refusal(Intent::replicate);
    const auto file = ANEL_TRY(LedgerFile::open(folders, false));
    if (file) return file->identity().id;
    // Check for an interrupted adoption. Such a folder must not be treated as empty, because a node with an empty
    // folder may create a new log.
    ANEL_TRY(check_no_remains(folders));
    return std::nullopt;
}

Result<std::unique_ptr<LocalReplica>> LocalReplica::open(Options options) {
    std::unique_ptr<LocalReplica> replica{new LocalReplica{std::move(options)}};
    ANEL_TRY(replica->start());
    return replica;
}

/// On a single machine, a copied folder is rejected, because the original and the copy would assign the same sequence
/// numbers to different messages. Replicas are safe to copy, because they all get their rounds from the same log.
Result<bool> LocalReplica::take_over() const {
    ANEL_TRY(settle_restored_backup(options_.folder));
    if (!ANEL_TRY(is_whole_copy(options_.folder, options_.boot))) return false;
    // Mark the folder as a replica first, so that it cannot be started as a standalone ledger if we crash.
    const auto folders = ANEL_TRY(DataFolder::open(options_.folder, Intent::inspect));
    if (!folders.is_replicated()) ANEL_TRY(folders.join_log());
    ANEL_TRY(repair({.folder = options_.folder,
                     .mode = RepairMode::adopt,
                     .keep_id = true,
                     .is_own_copy = true,
                     .boot = options_.boot}));
    return true;
}

Result<void> LocalReplica::start() {
    LedgerOptions options;
    options.folder = options_.folder;
    options.format = options_.format;
    options.settings = options_.settings;
    options.replica_of = options_.id;
    options.sync_took = options_.sync_took;
    options.warn = options_.warn;
    options.durable = [this](const Result<Round>& durable) { stored_ = std::max(stored(), durable.value_or(Round{})); };
    options.boot = options_.boot;
    auto ledger = FileLedger::open(options);
    if (!ledger && ledger.error().code == ErrorCode::modified_externally && ANEL_TRY(take_over())) {
        ledger = FileLedger::open(options);
    }
    ledger_ = ANEL_TRY(std::move(ledger));
    lock_ = ANEL_TRY(RegisterFiles::open(options_.folder));
    if (auto taken = lock_->take_id(NodeId{0}); !taken) {
        if (taken.error().code != ErrorCode::id_taken) return forward_error(taken);
        return unusable(
            std::format("another running node writes to {}: each node of a replicated ledger needs a folder of its "
                        "own",
                        options_.folder.string()));
    }
    auto history = ANEL_TRY(ledger_->read(Round{}));
    segment_ = history.tip.segment;
    if (ANEL_TRY(ledger_->ends_with_empty_segment())) {
        ANEL_TRY(folders().journal.sync());
    } else {
        segment_ = ANEL_TRY(ledger_->grant(history.tip.epoch)).segment;
    }
    end_ = ANEL_TRY(ledger_->end());
    stored_ = round();
    // Reread the history if the grant changed the last round. The disk may have lost a record since the first read.
    if (history.tip.round != round()) history = ANEL_TRY(ledger_->read(Round{}));
    if (history.snapshot) snapshot_.reset(*history.snapshot, time_of_env());
    for (const auto& round : history.rounds) snapshot_.apply(round, time_of_env());
    if (history.has_many_segments) checkpoint();
    return {};
}

Result<std::optional<LogStart>> LocalReplica::start_of_new_log() const {
    if (ANEL_TRY(folders().role()) != DataFolder::Role::founder) return std::nullopt;
    return LogStart{options_.id, round(), end_.position.hash};
}

Result<void> LocalReplica::bind_to_log() const { return folders().join_log(); }

Result<void> LocalReplica::write(LoggedRound next) {
    // Do not rotate an empty output file. The node may have rotated for this round just before it was restarted.
    const bool begins_file = next.begins_file && end_.fill.bytes > 0;
    if (begins_file || segment_bytes_ >= 2 * options_.checkpoint_bytes) {
        const auto new_output = begins_file ? std::optional{next.header.wall_us} : std::nullopt;
        segment_ = ANEL_TRY(ledger_->rotate(segment_, round(), new_output));
        segment_bytes_ = 0;
    }
    snapshot_.apply(next.record, time_of_env());
    ANEL_TRY(ledger_->commit(segment_, std::move(next.record)));
    unsynced_bytes_ += next.header.length;
    segment_bytes_ += next.header.length;
    backlog_.add(next.header.length, 1);
    end_ = ANEL_TRY(ledger_->end());
    // Stop if the disk has lost the round. The session table already includes the round's changes, so a checkpoint
    // written now would be inconsistent.
    if (round().value != next.header.round) return round_was_lost({next.header.round});
    if (backlog_.is_due(options_, begins_file, snapshot_.keys().surplus_bytes())) checkpoint();
    return {};
}

void LocalReplica::checkpoint() {
    backlog_ = {};
    sync();
    ledger_->checkpoint(snapshot_.build(round(), end_.position.sequence, end_.position.wall_us));
}

void LocalReplica::sync() {
    ledger_->sync(segment_, round(), false);
    unsynced_bytes_ = 0;
}

namespace {

/// How often the replica is synced. Syncing more often would slow down a NATS server that uses the same disk.
constexpr std::chrono::milliseconds sync_every{100};
/// Sync immediately once this many bytes are unsynced. Right after a large round, the NATS server leaves the disk idle
/// while the token collects the next round.
constexpr std::uint64_t sync_from_bytes = 1024 * 1024;
/// After emptying the queue, the thread sleeps for this long, so readers may see a round slightly later. Waking the
/// thread for every small round would slow down acks.
constexpr std::chrono::milliseconds rest{1};
constexpr std::chrono::seconds check_output_every{1};

}  // namespace

ReplicaThread::ReplicaThread(std::unique_ptr<LocalReplica> replica)
    : replica_{std::move(replica)}, end_{replica_->end()}, thread_{[this] { run(); }} {}

ReplicaThread::~ReplicaThread() {
    {
        const Lock lock{mutex_};
        stop_ = true;
    }
    changed_.notify_all();
    thread_.join();
}

void ReplicaThread::add(LoggedRound round) {
    end_.position = position_after(round.header, end_.position);
    if (round.begins_file) end_.fill = {.bytes = 0, .begun_us = round.header.wall_us};
    end_.fill.bytes += round.header.text_bytes;
    end_.fill.last_us = round.header.wall_us;
    {
        Lock lock{mutex_};
        changed_.wait(lock, [this] { return waiting_bytes_ < waiting_bytes_max || error_; });
        if (error_) return;
        waiting_bytes_ += round.header.length;
        waiting_.push_back(std::move(round));
    }
    changed_.notify_all();
}

Result<void> ReplicaThread::check() const {
    const Lock lock{mutex_};
    if (error_) return std::unexpected{*error_};
    return replica_->check();
}

ReplicaThread::Lock ReplicaThread::wait_idle() {
    Lock lock{mutex_};
    changed_.wait(lock, [this] { return waiting_bytes_ == 0 || error_; });
    return lock;
}

Result<void> ReplicaThread::make_durable() {
    const auto lock = wait_idle();
    if (error_) return std::unexpected{*error_};
    return replica_->make_durable();
}

Result<History> ReplicaThread::read(Round applied) {
    const auto lock = wait_idle();
    if (error_) return std::unexpected{*error_};
    return replica_->read(applied);
}

Result<void> ReplicaThread::check_contains(const Tip& known) {
    const auto lock = wait_idle();
    if (error_) return std::unexpected{*error_};
    return replica_->check_contains(known);
}

bool ReplicaThread::has_free_space(std::size_t bytes) {
    const auto lock = wait_idle();
    return replica_->has_free_space(bytes);
}

void ReplicaThread::run() {
    name_this_thread("anel-replica");
    auto sync_at = env().now();
    bool is_idle = true;
    Lock lock{mutex_};
    while (!error_) {
        const auto unsynced = replica_->unsynced_bytes();
        if (unsynced >= sync_from_bytes || (unsynced > 0 && env().now() >= sync_at)) {
            replica_->sync();
            sync_at = env().now() + sync_every;
        } else if (!waiting_.empty()) {
            write_next(lock);
            is_idle = false;
        } else if (stop_) {
            return;
        } else if (!std::exchange(is_idle, true)) {
            lock.unlock();
            env().sleep(rest);
            lock.lock();
        } else if (unsynced > 0) {
            changed_.wait_until(lock, sync_at);
        } else if (!changed_.wait_for(lock, check_output_every, [this] { return stop_ || !waiting_.empty(); })) {
            ++waiting_bytes_;  // keeps wait_idle() waiting
            work_unlocked(lock, 1, [this] { return replica_->remove_foreign_text(); });
        }
    }
}

void ReplicaThread::write_next(Lock& lock) {
    auto round = std::move(waiting_.front());
    waiting_.pop_front();
    work_unlocked(lock, round.header.length, [&] { return replica_->write(std::move(round)); });
}

void ReplicaThread::work_unlocked(Lock& lock, std::uint64_t bytes, const std::function<Result<void>()>& work) {
    lock.unlock();
    auto done = work();
    lock.lock();
    waiting_bytes_ -= bytes;
    if (!done) error_ = std::move(done.error());
    changed_.notify_all();
}

}  // namespace anel
