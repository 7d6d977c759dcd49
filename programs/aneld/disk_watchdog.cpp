#include "programs/aneld/disk_watchdog.hpp"

#include <cstdlib>

#include "common/os/log.hpp"
#include "common/os/periodic_thread.hpp"

namespace anel {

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
