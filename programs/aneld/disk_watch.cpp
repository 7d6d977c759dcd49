#include "programs/aneld/disk_watch.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>

#include "common/os/log.hpp"
#include "common/os/periodic_thread.hpp"

namespace anel {

std::int64_t DiskWatch::call(const FileCall& what, const std::function<std::int64_t()>& make) {
    if (what.kind == FileCall::lock) return make();  // waits for another process, not for the disk
    std::unique_lock guard{mutex_};
    const auto operation = running_.insert(running_.end(), {polls_, what.kind == FileCall::sync});
    guard.unlock();
    const auto result = make();
    const int error = errno;
    guard.lock();
    if (operation->is_sync) {
        last_sync_ = polls_;
        std::shift_right(sync_times_.begin(), sync_times_.end(), 1);
        // The length of an outage says nothing about the disk's speed.
        sync_times_.front() = operation->hung_at.value_or(polls_) - operation->begun;
    }
    running_.erase(operation);
    errno = error;
    return result;
}

int DiskWatch::status(int fd, const char* name, int flags, unsigned mask, struct statx& into) {
    const auto make = [&] { return Env::status(fd, name, flags, mask, into); };
    return static_cast<int>(call({.kind = FileCall::read, .fd = fd}, std::cref(make)));
}

bool DiskWatch::poll_is_hung() {
    const std::lock_guard guard{mutex_};
    ++polls_;
    const auto limit = std::max(hung_after_polls, 3 * std::ranges::max(sync_times_));
    for (auto& one : running_) {
        if (!one.hung_at && polls_ > std::max(one.begun, one.is_sync ? last_sync_ : 0) + limit) one.hung_at = polls_;
    }
    return std::ranges::any_of(running_, [](const Operation& one) { return one.hung_at.has_value(); });
}

DiskWatchdog::DiskWatchdog()
    : thread_{periodic_thread("anel-watchdog", std::chrono::seconds{1}, std::chrono::seconds{1},
                              [this](const std::stop_token&) { poll(); })} {}

void DiskWatchdog::exit_if_hung(const ExitStatus& status) {
    const std::lock_guard lock{mutex_};
    exit_ = status;
}

void DiskWatchdog::poll() {
    const std::lock_guard lock{mutex_};
    is_hung_ = watch_.poll_is_hung();
    if (!is_hung_ || !exit_) return;
    log_warning("exiting without waiting for the hung disk; this folder will catch up when the node runs again");
    std::_Exit(report_exit(*exit_));
}

}  // namespace anel
