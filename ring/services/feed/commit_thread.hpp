// Commits the cursors of named readers for the feed. A commit may wait for a sync or for the NATS servers, and the feed
// must keep serving its other readers meanwhile.
#pragma once

#include <condition_variable>
#include <mutex>
#include <optional>
#include <thread>

#include "ring/services/feed/output_feed.hpp"
#include "ring/services/reading/folder_reader.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

/// An idle feed closes the folder. Otherwise, deleted files would keep using disk space.
inline constexpr std::chrono::seconds close_folder_after{1};

/// The destructor waits for the commit in progress.
class CommitThread {
public:
    /// @param options  must outlive this object
    explicit CommitThread(const FeedOptions& options);

    /// Starts a commit. The result of the previous one must have arrived in results().
    void start(CommitCursor request, NameUser user);
    [[nodiscard]] Mailbox<ReadResult<CommittedCursor>>& results() { return results_; }

private:
    struct Job {
        CommitCursor request;
        NameUser user;
    };
    void run(const std::stop_token& stop);
    /// Waits for a job, and closes the folder if none arrives soon. Returns nullopt if the thread must stop.
    [[nodiscard]] std::optional<Job> next_job(const std::stop_token& stop);
    [[nodiscard]] ReadResult<CommittedCursor> commit(const Job& job);

    const FeedOptions& options_;
    FolderReader reader_;
    Mailbox<ReadResult<CommittedCursor>> results_;
    std::mutex mutex_;  ///< guards `job_`
    std::optional<Job> job_;
    std::condition_variable_any started_;
    std::jthread thread_;  ///< declared last, because it uses all other members
};

}  // namespace anel
