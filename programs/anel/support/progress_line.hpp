// A progress indicator for terminals, which is erased when the work is done.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <chrono>

#include "common/base/print_error.hpp"
#include "common/base/progress.hpp"

namespace anel::command {

/// Shows nothing if standard error is not a terminal, or if the work takes only a second or two.
class ProgressLine {
public:
    explicit ProgressLine(const char* command) : command_{command} {}
    ProgressLine(const ProgressLine&) = delete;
    ProgressLine& operator=(const ProgressLine&) = delete;
    ~ProgressLine() { clear(); }

    void show(std::string_view step, std::uint64_t done, std::uint64_t total) {
        if (!is_terminal_ || Clock::now() < next_) return;
        next_ = Clock::now() + std::chrono::milliseconds{200};
        is_shown_ = true;
        print_error("\r\x1b[Kanel {}: {}, {} %", command_, step,
                    std::min(done, total) * 100 / std::max<std::uint64_t>(total, 1));
    }
    /// Call this before anything else is printed.
    void clear() {
        if (std::exchange(is_shown_, false)) std::fputs("\r\x1b[K", stderr);
    }
    /// Returns a progress callback, which must not outlive this object.
    [[nodiscard]] Progress callback() {
        return [this](std::string_view step, std::uint64_t done, std::uint64_t total) { show(step, done, total); };
    }

private:
    using Clock = std::chrono::steady_clock;
    const char* command_;
    bool is_terminal_ = isatty(STDERR_FILENO) == 1;
    bool is_shown_ = false;
    Clock::time_point next_ = Clock::now() + std::chrono::seconds{2};
};

}  // namespace anel::command
