// Writes to standard output. Unlike stdio, these functions let a signal interrupt a blocked write.
#pragma once

#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <string_view>

#include "programs/shared/cli/console.hpp"

namespace anel::command {

/// Whether standard output is a pipe or a socket.
[[nodiscard]] inline bool output_is_pipe() {
    struct stat status{};
    return ::fstat(STDOUT_FILENO, &status) == 0 && (S_ISFIFO(status.st_mode) || S_ISSOCK(status.st_mode));
}

/// Whether standard output is a pipe whose reader has closed it.
[[nodiscard]] inline bool has_lost_reader() {
    pollfd output{STDOUT_FILENO, 0, 0};
    return ::poll(&output, 1, 0) > 0 && (output.revents & (POLLERR | POLLHUP)) != 0;
}

/// Returns false if the write was incomplete. To avoid truncating a message, it continues after a signal as long as the
/// consumer makes progress every second.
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

/// Syncs standard output if it is a file. Returns false on failure.
[[nodiscard]] inline bool sync_out() { return ::fdatasync(STDOUT_FILENO) == 0 || errno == EINVAL || errno == EROFS; }

}  // namespace anel::command
