// Runs the command of `--exec`.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.hpp"

namespace anel::command {

/// Runs the command with /bin/sh and the permissions of the user who started `anel`, and waits for it. After a failure,
/// SIGINT or SIGTERM, it terminates the command's whole process group before it returns.
/// Fails with `io_failed` if the command cannot be started, is stopped, or does not exit with status 0.
Result<void> run_shell_command(const std::string& command, std::string_view input);

}  // namespace anel::command
