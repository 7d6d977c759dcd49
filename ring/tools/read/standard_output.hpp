// Standard output as a reader needs it. Unlike stdio, it lets a signal end a write that is blocked.
#pragma once

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <string_view>

#include "ring/tools/cli/commands.hpp"

namespace anel::command {

/// Whether it is a pipe that nobody reads any more.
[[nodiscard]] inline bool has_lost_reader() {
    pollfd output{STDOUT_FILENO, 0, 0};
    return ::poll(&output, 1, 0) > 0 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

/// After a signal it goes on while the other end takes something each second, so that no message is cut without need.
/// @return false: not all of the text was written
[[nodiscard]] inline bool write_out(std::string_view text) {
    constexpr int timeout_ms = 1000;
    pollfd output{STDOUT_FILENO, POLLOUT, 0};
    while (!text.empty()) {
        if (signalled() && ::poll(&output, 1, timeout_ms) <= 0) return false;
        const auto part = signalled() ? text.substr(0, PIPE_BUF) : text;
        const auto written = ::write(STDOUT_FILENO, part.data(), part.size());
        if (written >= 0) text.remove_prefix(static_cast<std::size_t>(written));
        else if (errno == EAGAIN) ::poll(&output, 1, timeout_ms);
        else if (errno != EINTR) return false;
    }
    return true;
}

/// Makes what was written durable, if it went to a file. @return false: that has failed
[[nodiscard]] inline bool sync_out() { return ::fdatasync(STDOUT_FILENO) == 0 || errno == EINVAL || errno == EROFS; }

}  // namespace anel::command
