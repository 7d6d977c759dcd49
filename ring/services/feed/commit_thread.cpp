#include "ring/services/feed/commit_thread.hpp"

#include <utility>

#include "common/try.hpp"

namespace anel {

CommitThread::CommitThread(const FeedOptions& options)
    : options_{options},
      reader_{options.folder, options.known_durable},
      thread_{[this](const std::stop_token& stop) { run(stop); }} {}

void CommitThread::start(CommitCursor request, NameUser user) {
    const std::lock_guard lock{mutex_};
    job_ = Job{std::move(request), std::move(user)};
    started_.notify_one();
}

void CommitThread::run(const std::stop_token& stop) {
    while (const auto job = next_job(stop)) results_.put(commit(*job));
}

std::optional<CommitThread::Job> CommitThread::next_job(const std::stop_token& stop) {
    const auto has_job = [this] { return job_.has_value(); };
    std::unique_lock lock{mutex_};
    if (!started_.wait_for(lock, stop, close_folder_after, has_job)) {
        lock.unlock();  // closing a deleted file can be slow
        reader_.close();
        lock.lock();
        started_.wait(lock, stop, has_job);
    }
    return std::exchange(job_, std::nullopt);
}

ReadResult<CommittedCursor> CommitThread::commit(const Job& job) {
    std::unique_lock<std::mutex> claim;
    if (options_.admit_reader) claim = ANEL_TRY(options_.admit_reader(job.request));
    return reader_.commit_cursor(job.request, job.user);
}

}  // namespace anel
