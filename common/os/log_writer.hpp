// Writes log lines on a separate thread, so that a full pipe or a stalled log driver cannot block the program.
#pragma once

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <string>

namespace anel {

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

}  // namespace anel
