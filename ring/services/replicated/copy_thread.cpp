#include "ring/services/replicated/copy_thread.hpp"

namespace anel {
namespace {

/// How often the copy is made durable. Its disk may be the one of an engine's server, which syncs each append.
constexpr std::chrono::milliseconds sync_every{100};
/// This much is synced without delay. The token makes its lap after a round, and meanwhile that server leaves the disk
/// idle.
constexpr std::uint64_t sync_from_bytes = 1024 * 1024;
/// The thread sleeps this long when it has written everything. Waking it for each small round would slow down each ack.
/// Readers wait this long at most.
constexpr std::chrono::milliseconds rest{1};

}  // namespace

CopyThread::CopyThread(std::unique_ptr<LocalCopy> copy)
    : copy_{std::move(copy)}, end_{copy_->end()}, thread_{[this] { run(); }} {}

CopyThread::~CopyThread() {
    {
        const Lock lock{mutex_};
        stop_ = true;
    }
    changed_.notify_all();
    thread_.join();
}

void CopyThread::add(LoggedRound round) {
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

Result<void> CopyThread::check() const {
    const Lock lock{mutex_};
    if (error_) return tl::unexpected{*error_};
    return copy_->check();
}

CopyThread::Lock CopyThread::wait_idle() {
    Lock lock{mutex_};
    changed_.wait(lock, [this] { return waiting_bytes_ == 0 || error_; });
    return lock;
}

Result<void> CopyThread::make_durable() {
    const auto lock = wait_idle();
    if (error_) return tl::unexpected{*error_};
    return copy_->make_durable();
}

Result<History> CopyThread::read(Round applied) {
    const auto lock = wait_idle();
    if (error_) return tl::unexpected{*error_};
    return copy_->read(applied);
}

Result<void> CopyThread::check_contains(const Tip& known) {
    const auto lock = wait_idle();
    if (error_) return tl::unexpected{*error_};
    return copy_->check_contains(known);
}

bool CopyThread::has_free_space(std::size_t bytes) {
    const auto lock = wait_idle();
    return copy_->has_free_space(bytes);
}

void CopyThread::run() {
    auto sync_at = env().now();
    bool has_rested = true;
    Lock lock{mutex_};
    while (!error_) {
        const auto unsynced = copy_->unsynced_bytes();
        if (unsynced >= sync_from_bytes || (unsynced > 0 && env().now() >= sync_at)) {
            copy_->sync();
            sync_at = env().now() + sync_every;
        } else if (!waiting_.empty()) {
            write_next(lock);
            has_rested = false;
        } else if (stop_) {
            return;
        } else if (!std::exchange(has_rested, true)) {
            lock.unlock();
            env().sleep(rest);
            lock.lock();
        } else if (unsynced > 0) {
            changed_.wait_until(lock, sync_at);
        } else {
            changed_.wait(lock);
        }
    }
}

void CopyThread::write_next(Lock& lock) {
    auto round = std::move(waiting_.front());
    waiting_.pop_front();
    const auto bytes = round.header.length;
    lock.unlock();
    auto written = copy_->write(std::move(round));
    lock.lock();
    waiting_bytes_ -= bytes;
    if (!written) error_ = std::move(written.error());
    changed_.notify_all();
}

}  // namespace anel
