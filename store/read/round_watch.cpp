#include "store/read/round_watch.hpp"

#include <poll.h>
#include <sys/inotify.h>

#include <thread>

#include "common/files/data_folder/folders.hpp"
#include "common/files/io/folder.hpp"

namespace anel {

RoundWatch::RoundWatch(const std::filesystem::path& folder) : file_{folder / ledger_folder / "ledger"} {}

void RoundWatch::rearm() {
    watch_.clear();
    // Add the watch again each time, because a restore or repair may have replaced the file.
    is_armed_ = watch_file(watch_, file_, IN_ACCESS);
    armed_at_ = std::chrono::steady_clock::now();
}

void RoundWatch::wait(std::chrono::milliseconds timeout) const {
    if (timeout.count() == 0) return;
    std::this_thread::sleep_until(armed_at_ + refresh_interval_min);
    pollfd events{descriptor(), POLLIN, 0};
    ::poll(&events, 1, static_cast<int>((is_armed_ ? timeout : std::min(timeout, poll_interval)).count()));
}

}  // namespace anel
