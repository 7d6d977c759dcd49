#include "store/replication/replica/replica_thread.hpp"

#include "common/base/thread_name.hpp"

namespace anel {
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
