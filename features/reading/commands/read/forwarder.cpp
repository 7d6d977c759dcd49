#include "features/reading/commands/read/forwarder.hpp"

#include <fmt/format.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <thread>

#include "common/cli/console.hpp"
#include "common/files/files.hpp"
#include "common/files/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/reading/source.hpp"
#include "features/reading/commands/rows.hpp"

namespace anel::command {
namespace {

/// Creates the command's standard input. It is an in-memory file rather than a pipe, so that the command never sees a
/// truncated batch if we are killed.
Result<Descriptor> input_with(std::string_view rows) {
    Descriptor input{::memfd_create("anel-batch", MFD_CLOEXEC)};
    if (!input.valid()) return io_failure("store the batch", errno);
    ANEL_TRY(write_all(input.get(), {as_bytes(rows)}, 0, "batch.write", "the batch"));
    return input;
}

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

bool Forwarder::add(std::string_view row, const Cursor& after, Instant now) {
    if (std::ranges::count(options_.skipped, Cursor{{}, after.sequence, after.hash}) > 0) return false;
    if (batches_.empty() || !has_capacity(batches_.back(), row.size())) batches_.push_back({now});
    batches_.back().text.append(row);
    batches_.back().rows.push_back({after, row.size()});
    return true;
}

std::chrono::milliseconds Forwarder::time_left(Instant now) const {
    using std::chrono::milliseconds;
    const auto& batch = batches_.front();
    if (batches_.size() > 1 || !has_capacity(batch, 1)) return {};
    return std::max(milliseconds{0},
                    std::chrono::ceil<milliseconds>(batch.begun + milliseconds{options_.delay_ms} - now));
}

Result<Cursor> Forwarder::deliver() {
    auto& batch = batches_.front();
    const auto status = run_command(batch);
    const Cursor end = batch.rows.back().after;
    if (status == 0) {
        batches_.pop_front();
        return end;
    }
    ++batch.failures;
    std::string why;
    if (!status) why = status.error().message();
    else if (WIFEXITED(*status)) why = fmt::format("the command exited with status {}", WEXITSTATUS(*status));
    else why = fmt::format("the command was killed by signal {}", WTERMSIG(*status));
    return failure(
        ErrorCode::io_failed,
        fmt::format("{} not delivered: {}", sequences_text(batch.rows.front().after.sequence, end.sequence), why));
}

bool Forwarder::narrow() {
    auto& batch = batches_.front();
    if (batch.failures < failures_to_narrow || batch.rows.size() == 1) return false;
    const auto middle = batch.rows.begin() + std::ssize(batch.rows) / 2;
    Batch half{batch.begun, batch.failures, {batch.rows.begin(), middle}};
    for (const auto& row : half.rows) half.text.append(batch.text, half.text.size(), row.bytes);
    batch.rows.erase(batch.rows.begin(), middle);
    batch.text.erase(0, half.text.size());
    batches_.push_front(std::move(half));
    return true;
}

std::string Forwarder::advice() const {
    const auto& rows = batches_.front().rows;
    if (rows.size() > 1)
        return "To retry automatically and isolate any message that keeps failing, use anel watch --until-end";
    return "If the receiver is up and refuses only this message, add --skip " +
           message_key(rows.front().after.sequence, rows.front().after.hash);
}

Result<int> Forwarder::run_command(const Batch& batch) const {
    const AsCaller caller;
    std::signal(SIGCHLD, SIG_DFL);  // an inherited SIG_IGN would discard the exit status
    // Adopt the command's orphaned children so that we can reap them. A container's init process may not do so, and
    // terminate_group() would then wait for the zombies forever.
    ::prctl(PR_SET_CHILD_SUBREAPER, 1);
    const auto input = ANEL_TRY(input_with(batch.text));
    const auto variables =
        fmt::format("export ANEL_BATCH_FIRST={} ANEL_BATCH_LAST={} ANEL_BATCH_COUNT={}; ",
                    batch.rows.front().after.sequence.value, batch.rows.back().after.sequence.value, batch.rows.size());
    const pid_t child = ANEL_TRY(start_shell(variables + options_.command, input.get()));
    const auto status = wait_for_shell(child);
    // Do not trust the exit status after a signal. For example, kcat 1.7.1 exits with 0 on SIGTERM even if it has
    // unsent messages.
    const bool is_stopped = signalled();
    if (is_stopped || status != 0) terminate_group(child);
    if (is_stopped || !status) return failure(ErrorCode::io_failed, "the command was stopped");
    return *status;
}

}  // namespace anel::command
