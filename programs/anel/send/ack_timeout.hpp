// Decides when `anel send` stops waiting for acks.
#pragma once

#include <poll.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>
#include <format>
#include <optional>
#include <utility>

#include "programs/anel/send/input_format.hpp"
#include "programs/anel/send/options.hpp"

namespace anel::command {

/// Giving up on a pipe would lose the lines in it, and kill its writer with SIGPIPE. So unless `--timeout` was given, the
/// timeout starts only when the writer closes the pipe.
class AckTimeout {
public:
    using Clock = std::chrono::steady_clock;

    /// @param input  the descriptor that is being read, or -1
    AckTimeout(const SendOptions& options, int input) : timeout_{options.timeout_s} {
        struct stat status{};
        if (!options.has_timeout && ::fstat(input, &status) == 0 &&
            (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode)))
            open_pipe_ = input;
    }

    /// Call this repeatedly while waiting. It warns once in each outage that it waits out.
    [[nodiscard]] bool has_expired(Clock::time_point last_progress) {
        const auto now = Clock::now();
        // A hangup is reported even if there is unread input.
        if (pollfd pipe{open_pipe_, POLLRDHUP, 0}; ::poll(&pipe, 1, 0) > 0) {
            open_pipe_ = -1;
            closed_at_ = now;
        }
        if (now - std::max(last_progress, closed_at_) < timeout_) return false;
        if (open_pipe_ < 0) return true;
        if (std::exchange(warned_for_, last_progress) != last_progress) {
            print_send_notice(
                std::format("no ack for {:g} s; waiting for as long as the input is open. To give up "
                            "instead, pass --timeout",
                            timeout_.count()));
        }
        return false;
    }

private:
    std::chrono::duration<double> timeout_;
    int open_pipe_ = -1;
    Clock::time_point closed_at_{};
    std::optional<Clock::time_point> warned_for_;
};

}  // namespace anel::command
