#include "common/os/log.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <condition_variable>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <format>
#include <functional>
#include <mutex>
#include <string>
#include <thread>
#include <utility>

#include "common/base/thread_name.hpp"
#include "common/os/clock.hpp"
#include "common/os/systemd.hpp"
#include "common/text/plural.hpp"
#include "common/text/utc_time.hpp"

namespace anel {
namespace {

// Writes log lines on a separate thread, so that a full pipe or a stalled log driver cannot block the program.

/// Thread-safe. The object cannot be destroyed, because its thread may be blocked in a write until the process exits.
class LogWriter {
public:
    static constexpr std::size_t backlog_bytes_max = 256 * 1024;

    /// @param report_dropped  is called with the number of dropped lines once the backlog has been written. It may call
    ///                        write()
    LogWriter(int descriptor, std::function<void(std::uint64_t)> report_dropped);
    ~LogWriter() = delete;

    /// Queues a line, or drops it if the backlog is full. If there is no backlog, waits up to 20 ms for the line to be
    /// written, so that it is not lost if the process then crashes.
    void write(std::string line);
    /// Writes the backlog and then the last line, which may be empty. Gives up after 5 s.
    void finish(std::string last_line);

private:
    [[noreturn]] void run();
    void push(std::string line);
    [[nodiscard]] bool is_idle() const { return lines_.empty(); }

    int descriptor_;
    std::function<void(std::uint64_t)> report_dropped_;
    std::mutex mutex_;  ///< guards the members below
    std::condition_variable changed_;
    std::deque<std::string> lines_;  ///< the first one is being written
    std::size_t bytes_ = 0;
    std::uint64_t dropped_ = 0;
};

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

struct LevelNames {
    std::string_view setting;
    char letter;
    std::string_view priority;  ///< for journald
};

/// In the order of LogLevel.
constexpr std::array<LevelNames, 4> level_names{
    {{"debug", 'D', "<7>"}, {"info", 'I', "<6>"}, {"warn", 'W', "<4>"}, {"error", 'E', "<3>"}}};

const LevelNames& names_of(LogLevel level) { return level_names.at(static_cast<std::size_t>(level)); }

/// For example, "2026-03-01T09:30:00.125Z".
std::string log_time() {
    const auto text = utc_text(moment_now().wall_us);
    return text.substr(0, text.find('.') + 4) + 'Z';
}

std::atomic<std::size_t> lowest_log_level{static_cast<std::size_t>(LogLevel::info)};
std::atomic<bool> is_log_started{false};

class StderrLog {
public:
    /// Never destroyed, because its thread may still run while the program exits.
    static StderrLog& get() {
        static auto& log = *new StderrLog;
        return log;
    }

    void write(LogLevel level, std::string_view text) {
        const std::lock_guard lock{mutex_};
        const auto& names = names_of(level);
        const auto start = to_journal_ ? std::string{names.priority} : std::format("{} {} ", log_time(), names.letter);
        writer_.write(std::format("{}{}{}\n", start, name_, text));
    }
    void set_name(std::string name) {
        const std::lock_guard lock{mutex_};
        name_ = std::move(name);
    }
    void finish(const std::string& last_line) { writer_.finish(last_line); }

private:
    void report_dropped(std::uint64_t lines) {
        write(LogLevel::warning,
              std::format("dropped {}, because standard error was not being read", plural(lines, "log line")));
    }

    bool to_journal_ = logs_to_journal();
    std::mutex mutex_;  ///< guards the name, and keeps the lines in the order of their times
    std::string name_;
    LogWriter& writer_ = *new LogWriter{STDERR_FILENO, [this](std::uint64_t lines) { report_dropped(lines); }};
};

}  // namespace

bool is_logged(LogLevel level) { return static_cast<std::size_t>(level) >= lowest_log_level; }

void write_log(LogLevel level, std::string_view format, std::format_args arguments) {
    if (!is_logged(level)) return;
    const auto text = std::vformat(format, arguments);
    if (is_log_started) StderrLog::get().write(level, text);
    else std::fputs((text + '\n').c_str(), stderr);
}

void log_new_warnings(std::span<const std::string> before, std::span<const std::string> active) {
    for (const auto& line : active) {
        if (!std::ranges::contains(before, line)) log_warning("{}", line);
    }
}

void start_log(const std::string& level) {
    const auto* found = std::ranges::find(level_names, level, &LevelNames::setting);
    lowest_log_level = static_cast<std::size_t>(found - level_names.begin());
    StderrLog::get();
    is_log_started = true;
}

void silence_log() { lowest_log_level = level_names.size(); }

void name_in_log(std::optional<NodeId> id) {
    StderrLog::get().set_name(std::format("node {}: ", id ? std::to_string(id->value) : "?"));
}

void finish_log(const std::string& last_line) { StderrLog::get().finish(last_line); }

int report_exit(const ExitStatus& status) {
    const auto prefix = names_of(status.exit_code == 0 ? LogLevel::info : LogLevel::error).priority;
    finish_log(status.text.empty() ? "" : std::format("{}aneld: {}\n", logs_to_journal() ? prefix : "", status.text));
    return status.exit_code;
}

}  // namespace anel
