// Polls a DiskWatch on a thread that never touches the disk. A hung disk is therefore also noticed while the main loop
// is not running, and cannot keep the process from exiting.
#pragma once

#include <atomic>
#include <mutex>
#include <optional>
#include <thread>

#include "common/base/exit_status.hpp"
#include "programs/aneld/disk_watch.hpp"

namespace anel {

/// Must outlive all threads that use files. Thread-safe.
class DiskWatchdog {
public:
    DiskWatchdog();

    /// The result of the last poll, which is at most a second old.
    [[nodiscard]] bool is_hung() const { return is_hung_; }
    /// From now on, a hung disk ends the process with this status. An orderly shutdown would wait for it forever.
    void exit_if_hung(const ExitStatus& status);

private:
    void poll();

    DiskWatch watch_;
    std::atomic<bool> is_hung_ = false;
    std::mutex mutex_;  ///< guards `exit_`
    std::optional<ExitStatus> exit_;
    std::jthread thread_;  ///< declared last because it uses the other members
};

}  // namespace anel
