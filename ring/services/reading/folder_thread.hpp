// A thread that runs slow jobs on a node's data folder, one at a time and in order.
#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <mutex>
#include <thread>

#include "ring/services/reading/folder_reader.hpp"

namespace anel {

/// An idle thread closes the folder. Otherwise, deleted files would keep using disk space.
inline constexpr std::chrono::seconds close_folder_after{1};

/// The destructor waits for the job in progress, and drops the others.
/// @tparam Folder  what the jobs work on; it is constructed and closed like a FolderReader
template <class Folder>
class FolderThread {
public:
    using Job = std::function<void(Folder&)>;

    /// @param known_durable  see FolderReader; must outlive this object
    FolderThread(const std::filesystem::path& folder, const std::atomic<Round>& known_durable)
        : folder_{folder, known_durable}, thread_{[this](const std::stop_token& stop) { run(stop); }} {}

    void submit(Job job) {
        const std::lock_guard lock{mutex_};
        jobs_.push_back(std::move(job));
        submitted_.notify_one();
    }
    /// The number of jobs that have not started yet.
    [[nodiscard]] std::size_t queued() const {
        const std::lock_guard lock{mutex_};
        return jobs_.size();
    }

private:
    void run(const std::stop_token& stop) {
        while (const auto job = next_job(stop)) job(folder_);
    }

    /// Waits for a job, and closes the folder if none arrives soon. Returns an empty job if the thread must stop.
    Job next_job(const std::stop_token& stop) {
        const auto has_job = [this] { return !jobs_.empty(); };
        std::unique_lock lock{mutex_};
        if (!submitted_.wait_for(lock, stop, close_folder_after, has_job)) {
            lock.unlock();  // closing a deleted file can be slow
            folder_.close();
            lock.lock();
            submitted_.wait(lock, stop, has_job);
        }
        if (stop.stop_requested()) return {};
        auto job = std::move(jobs_.front());
        jobs_.pop_front();
        return job;
    }

    Folder folder_;
    mutable std::mutex mutex_;  ///< guards `jobs_`
    std::deque<Job> jobs_;
    std::condition_variable_any submitted_;
    std::jthread thread_;  ///< declared last, because it uses all other members
};

}  // namespace anel
