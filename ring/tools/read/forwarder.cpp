#include "ring/tools/read/forwarder.hpp"

#include <fmt/format.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>

#include "common/reading/source.hpp"
#include "ring/os/files.hpp"
#include "ring/os/privilege.hpp"
#include "ring/tools/cli/commands.hpp"

namespace anel::command {
namespace {

/// A file in memory, and not a pipe: if we are killed, the command still reads the whole batch, and never takes a part
/// of it for the whole.
Result<Descriptor> input_with(std::string_view rows) {
    Descriptor input{::memfd_create("anel-batch", MFD_CLOEXEC)};
    if (!input.valid()) return io_failure("store the batch", errno);
    FileSystem files;
    ANEL_TRY(write_all(files, input.get(), {as_bytes(rows)}, 0, "batch.write", "the batch"));
    return input;
}

Result<pid_t> start_shell(std::string command, std::vector<std::string> variables, int input) {
    std::vector<char*> environment;
    for (auto& variable : variables) environment.push_back(variable.data());
    for (char** inherited = environ; *inherited != nullptr; ++inherited) {
        const auto has_same_name = [&](std::string_view own) {
            return std::string_view{*inherited}.starts_with(own.substr(0, own.find('=') + 1));
        };
        if (std::ranges::none_of(variables, has_same_name)) environment.push_back(*inherited);
    }
    environment.push_back(nullptr);
    std::string shell = "/bin/sh";
    std::string option = "-c";
    const std::array<char*, 4> arguments{shell.data(), option.data(), command.data(), nullptr};
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    pid_t child = 0;
    int error = ::posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
    if (error == 0)
        error = ::posix_spawn(&child, shell.c_str(), &actions, nullptr, arguments.data(), environment.data());
    ::posix_spawn_file_actions_destroy(&actions);
    if (error != 0) return io_failure("start " + shell, error);
    return child;
}

}  // namespace

void Forwarder::add(std::string_view row, const Cursor& after, Instant now) {
    if (batches_.empty() || !has_room(batches_.back(), row.size())) batches_.push_back({after.sequence, now});
    auto& batch = batches_.back();
    batch.rows.append(row);
    batch.end = after;
    ++batch.messages;
}

std::chrono::milliseconds Forwarder::time_left(Instant now) const {
    using std::chrono::milliseconds;
    const auto& batch = batches_.front();
    if (batches_.size() > 1 || !has_room(batch, 1)) return {};
    return std::max(milliseconds{0},
                    std::chrono::ceil<milliseconds>(batch.begun + milliseconds{options_.delay_ms} - now));
}

Result<Cursor> Forwarder::deliver() {
    const auto& batch = batches_.front();
    const auto status = run_command(batch);
    const Cursor end = batch.end;
    if (status == 0) {
        batches_.pop_front();
        return end;
    }
    std::string why;
    if (!status) why = status.error().message();
    else if (WIFEXITED(*status)) why = fmt::format("the command exited with status {}", WEXITSTATUS(*status));
    else why = fmt::format("the command was killed by signal {}", WTERMSIG(*status));
    return failure(ErrorCode::io_failed,
                   fmt::format("{} not delivered: {}", sequences_text(batch.first, end.sequence), why));
}

Result<int> Forwarder::run_command(const Batch& batch) const {
    const AsCaller caller;
    std::signal(SIGCHLD, SIG_DFL);  // if our parent ignores it, there would be no exit status
    const auto input = ANEL_TRY(input_with(batch.rows));
    std::vector variables{fmt::format("ANEL_BATCH_FIRST={}", batch.first.value),
                          fmt::format("ANEL_BATCH_LAST={}", batch.end.sequence.value),
                          fmt::format("ANEL_BATCH_COUNT={}", batch.messages)};
    const pid_t child = ANEL_TRY(start_shell(options_.command, std::move(variables), input.get()));
    for (int status = 0;;) {
        if (signalled()) ::kill(child, SIGTERM);
        if (::waitpid(child, &status, 0) == child) return status;
        if (errno != EINTR) return io_failure("wait for the command", errno);
    }
}

}  // namespace anel::command
