#include "common/os/worker.hpp"

#include <utility>

#include "common/base/thread_name.hpp"

namespace anel {

Worker::Worker(const char* name, Job on_idle)
    : on_idle_{std::move(on_idle)}, thread_{[this, name] {
          name_this_thread(name);
          while (const auto job = next_job()) job();
      }} {}

Worker::~Worker() {
    stop();
    thread_.join();
}

void Worker::submit(Job job) {
    {
        const std::lock_guard lock{mutex_};
        jobs_.push_back(std::move(job));
    }
    changed_.notify_all();
}

std::size_t Worker::queued() const {
    const std::lock_guard lock{mutex_};
    return jobs_.size();
}

void Worker::stop() {
    {
        const std::lock_guard lock{mutex_};
        is_stopped_ = true;
    }
    changed_.notify_all();
}

Worker::Job Worker::next_job() {
    const auto has_news = [this] { return is_stopped_ || !jobs_.empty(); };
    std::unique_lock lock{mutex_};
    if (std::exchange(has_run_job_, false) && on_idle_ && !changed_.wait_for(lock, idle_after, has_news))
        return on_idle_;
    changed_.wait(lock, has_news);
    if (is_stopped_) return {};
    has_run_job_ = true;
    auto job = std::move(jobs_.front());
    jobs_.pop_front();
    return job;
}

}  // namespace anel
