// Tells a hung disk from a slow one, by watching the file operations of all threads.
//
// A disk is hung if one operation lasts 15 s, and also three times as long as any recent sync. A sync of a large file
// may take longer than that, as long as other syncs keep completing. We count polls instead of seconds, so that a
// process that resumes after a pause does not blame its disk.
#pragma once

#include <array>
#include <atomic>
#include <list>
#include <mutex>
#include <optional>
#include <thread>

#include "common/base/exit_status.hpp"
#include "common/files/io/env.hpp"

namespace anel {

/// Acts as the process's Env while it exists, so it must outlive all threads that use files. Thread-safe.
class DiskWatch final : public Env {
public:
    static constexpr std::uint64_t hung_after_polls = 15;

    DiskWatch() { set_env(this); }
    ~DiskWatch() override { set_env(nullptr); }

    std::int64_t call(const FileCall& what, const std::function<std::int64_t()>& make) override;
    int status(int fd, const char* name, int flags, unsigned mask, struct statx& into) override;
    /// Call this once a second. Returns true from when an operation counts as hung until it completes.
    [[nodiscard]] bool poll_is_hung();

private:
    struct Operation {
        std::uint64_t begun = 0;
        bool is_sync = false;
        std::optional<std::uint64_t> hung_at{};
    };

    std::mutex mutex_;         ///< guards the members below
    std::uint64_t polls_ = 0;  ///< the unit of all times here
    std::list<Operation> running_;
    std::uint64_t last_sync_ = 0;
    std::array<std::uint64_t, 8> sync_times_{};  ///< most recent first
};

// Polls a DiskWatch on a thread that never touches the disk. A hung disk is therefore also noticed while the main loop
// is not running, and cannot keep the process from exiting.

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
