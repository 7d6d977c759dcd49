// A named background thread that runs jobs one at a time, in the order in which they were submitted.
#pragma once

#include <deque>
#include <functional>

#include "common/files/io/env.hpp"

namespace anel {

/// Thread-safe. Declare it after everything that its jobs use, because the destructor calls stop() and then waits for
/// the job in progress.
class Worker {
public:
    using Job = std::function<void()>;
    static constexpr std::chrono::seconds idle_after{1};

    /// @param name  see name_this_thread(); must be a string literal
    /// @param on_idle  runs on the thread whenever `idle_after` has passed since the last job. It typically closes
    ///     files, because a deleted file uses disk space while it is open.
    explicit Worker(const char* name, Job on_idle = {});
    Worker(const Worker&) = delete;
    Worker& operator=(const Worker&) = delete;
    ~Worker();

    void submit(Job job);
    /// The number of jobs that have not started yet.
    [[nodiscard]] std::size_t queued() const;
    /// Ensures that no more jobs start. Does not wait for the one in progress.
    void stop();

private:
    /// Waits for a job, which may be `on_idle_`. Returns an empty one after stop().
    [[nodiscard]] Job next_job();

    Job on_idle_;
    bool has_run_job_ = false;  ///< since `on_idle_` last ran; used only by the thread
    mutable Mutex mutex_;       ///< guards the next two members
    std::deque<Job> jobs_;
    bool is_stopped_ = false;
    Condition changed_;
    Thread thread_;  ///< declared last because it uses the other members
};

}  // namespace anel
