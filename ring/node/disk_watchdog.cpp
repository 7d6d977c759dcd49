#include "ring/node/disk_watchdog.hpp"

#include <condition_variable>
#include <cstdlib>

#include "common/os/log.hpp"
#include "common/thread_name.hpp"

namespace anel {

DiskWatchdog::DiskWatchdog() : thread_{[this](const std::stop_token& stop) { run(stop); }} {}

void DiskWatchdog::exit_if_hung(const ExitStatus& status) {
    const std::lock_guard lock{mutex_};
    exit_ = status;
}

void DiskWatchdog::run(const std::stop_token& stop) {
    name_this_thread("anel-watchdog");
    std::unique_lock lock{mutex_};
    std::condition_variable_any never;
    while (!never.wait_for(lock, stop, std::chrono::seconds{1}, [&] { return stop.stop_requested(); })) {
        is_hung_ = watch_.poll_is_hung();
        if (!is_hung_ || !exit_) continue;
        log_warning("exiting without waiting for the hung disk; this folder will catch up when the node runs again");
        std::_Exit(report_exit(*exit_));
    }
}

}  // namespace anel
