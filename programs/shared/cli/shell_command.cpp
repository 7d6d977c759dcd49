#include "programs/shared/cli/shell_command.hpp"

#include <spawn.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <format>
#include <optional>
#include <thread>

#include "common/files/io/file.hpp"
#include "common/files/users/permission_scope.hpp"
#include "common/os/clock.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

Result<pid_t> start_shell(std::string command, int input) {
    std::string shell = "/bin/sh";
    std::string option = "-c";
    const std::array<char*, 4> arguments{shell.data(), option.data(), command.data(), nullptr};
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    // Run the command in a new session, without a terminal. If it only had its own process group, it would be suspended
    // forever as soon as it prompted for a password.
    posix_spawnattr_t attributes;
    ::posix_spawnattr_init(&attributes);
    ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID);
    pid_t child = 0;
    int error = ::posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    if (error == 0) error = ::posix_spawn(&child, shell.c_str(), &actions, &attributes, arguments.data(), environ);
    ::posix_spawnattr_destroy(&attributes);
    ::posix_spawn_file_actions_destroy(&actions);
    if (error != 0) return io_failure("start " + shell, error);
    return child;
}

/// Reaps all children that have exited, including orphans of earlier commands.
/// @return the status of `shell`, if it has exited
std::optional<int> reap_children(pid_t shell) {
    std::optional<int> found;
    int status = 0;
    for (pid_t child = 0; (child = ::waitpid(-1, &status, WNOHANG)) > 0;) {
        if (child == shell) found = status;
    }
    return found;
}

/// Waits for the shell to exit. We poll because a blocking waitpid() could miss a stop signal that is delivered to
/// another thread or arrives just before the call.
/// @return nullopt if a stop was requested first
std::optional<int> wait_for_shell(pid_t shell) {
    using namespace std::chrono_literals;
    for (std::chrono::microseconds pause = 50us; !signalled(); pause = std::min(pause * 17 / 16, 20'000us)) {
        if (const auto status = reap_children(shell)) return status;
        std::this_thread::sleep_for(pause);
    }
    return std::nullopt;
}

/// Returns once every process in the group has exited.
void terminate_group(pid_t group) {
    using namespace std::chrono_literals;
    for (const int number : {SIGTERM, SIGCONT}) ::kill(-group, number);
    const auto kill_at = steady_now() + 8s;  // finish before `docker stop` sends SIGKILL
    while (::kill(-group, steady_now() < kill_at ? 0 : SIGKILL) == 0 || errno != ESRCH) {
        std::this_thread::sleep_for(5ms);
        reap_children(group);
    }
}

}  // namespace

Result<void> run_shell_command(const std::string& command, std::string_view input) {
    const PermissionScope caller{User::caller};
    std::signal(SIGCHLD, SIG_DFL);  // an inherited SIG_IGN would discard the exit status
    // Adopt the command's orphaned children so that we can reap them. A container's init process may not do so, and
    // terminate_group() would then wait for the zombies forever.
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    // Unlike a pipe, a file never shows the command a truncated batch if we are killed.
    const auto file = ANEL_TRY(File::in_memory("anel-batch", input));
    const pid_t child = ANEL_TRY(start_shell(command, file.fd()));
    const auto status = wait_for_shell(child);
    // Do not trust the exit status after a signal. For example, kcat 1.7.1 exits with 0 on SIGTERM even if it has
    // unsent messages.
    const bool is_stopped = signalled();
    if (!is_stopped && status == 0) return {};
    terminate_group(child);
    if (is_stopped || !status) return failure(ErrorCode::io_failed, "the command was stopped");
    return failure(ErrorCode::io_failed, WIFEXITED(*status)
                                             ? std::format("the command exited with status {}", WEXITSTATUS(*status))
                                             : std::format("the command was killed by signal {}", WTERMSIG(*status)));
}

}  // namespace anel::command
