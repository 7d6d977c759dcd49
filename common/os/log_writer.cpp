#include "common/os/log_writer.hpp"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <thread>
#include <utility>

#include "common/base/thread_name.hpp"

namespace anel {
namespace {

/// Gives up silently on an error, because there is nowhere else to report it.
void write_line(int descriptor, std::string_view line) {
    while (!line.empty()) {
        const auto written = ::write(descriptor, line.data(), line.size());
        pollfd writable{descriptor, POLLOUT, 0};
        if (written > 0) line.remove_prefix(static_cast<std::size_t>(written));
        else if (written < 0 && (errno == EAGAIN || errno == EINTR)) ::poll(&writable, 1, -1);
        else return;
    }
}

}  // namespace

LogWriter::LogWriter(int descriptor, std::function<void(std::uint64_t)> report_dropped)
    : descriptor_{descriptor}, report_dropped_{std::move(report_dropped)} {
    // Block all signals while starting the thread. It inherits the mask, and so cannot intercept signals meant for the
    // main thread.
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    std::thread{[this] { run(); }}.detach();
    pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void LogWriter::push(std::string line) {
    bytes_ += line.size();
    lines_.push_back(std::move(line));
    changed_.notify_all();
}

void LogWriter::write(std::string line) {
    std::unique_lock lock{mutex_};
    if (dropped_ > 0 || bytes_ >= backlog_bytes_max) {
        ++dropped_;
        return;
    }
    const bool was_idle = is_idle();
    push(std::move(line));
    if (was_idle) changed_.wait_for(lock, std::chrono::milliseconds{20}, [this] { return is_idle(); });
}

void LogWriter::finish(std::string last_line) {
    std::unique_lock lock{mutex_};
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds{5};
    // Drain the queue first, so that any warning about dropped lines is printed before `last_line`.
    changed_.wait_until(lock, deadline, [this] { return is_idle(); });
    push(std::move(last_line));
    changed_.wait_until(lock, deadline, [this] { return is_idle(); });
}

void LogWriter::run() {
    name_this_thread("anel-log");
    std::unique_lock lock{mutex_};
    while (true) {
        changed_.wait(lock, [this] { return !is_idle(); });
        const std::string_view line = lines_.front();
        bytes_ -= line.size();
        lock.unlock();
        write_line(descriptor_, line);
        lock.lock();
        if (lines_.size() == 1 && dropped_ > 0) {
            const auto dropped = std::exchange(dropped_, 0);
            lock.unlock();
            report_dropped_(dropped);
            lock.lock();
        }
        lines_.pop_front();
        changed_.notify_all();
    }
}

}  // namespace anel
