// The system calls behind File and Folder. All of them pass through the Env (env.hpp), and report errors through errno.
#pragma once

#include <sys/types.h>

#include <optional>

#include "common/files/io/env.hpp"
#include "common/files/io/file_status.hpp"

namespace anel {

/// Like openat(), but waits up to three seconds for a free descriptor. A burst of connections can briefly exhaust the
/// descriptors. The node must survive that, so the ledger opens every essential file this way.
[[nodiscard]] int open_at(int folder, const char* name, int flags, mode_t mode = 0);

/// Returns the status of `name` in the folder `fd`, or of `fd` itself if `name` is empty.
[[nodiscard]] std::optional<FileStatus> status_at(int fd, const char* name, int flags = 0);
[[nodiscard]] std::optional<FileTimes> times_at(int fd, const char* name, int flags = 0);

/// Performs a sync, and reports it to the thread's listener if it was slow.
[[nodiscard]] int timed_sync(const FileCall& what, const std::function<int()>& sync);

}  // namespace anel
