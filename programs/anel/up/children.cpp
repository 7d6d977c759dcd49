#include "programs/anel/up/children.hpp"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <format>
#include <fstream>
#include <thread>

#include "common/files/users/permission_scope.hpp"

namespace anel::command {
namespace {

[[noreturn]] void exec_child(char* const* arguments, char* const* environment, int log, pid_t parent) {
    // Give the child its own process group, so that Ctrl-C reaches only the parent, which stops the children in order.
    ::setpgid(0, 0);
    ::prctl(PR_SET_PDEATHSIG, SIGTERM);
    if (::getppid() != parent) ::_exit(127);  // the parent died before prctl() was called
    sigset_t none;
    ::sigemptyset(&none);
    ::sigprocmask(SIG_SETMASK, &none, nullptr);
    const int null = ::open("/dev/null", O_RDONLY);
    if (null >= 0) ::dup2(null, STDIN_FILENO);
    ::dup2(log, STDOUT_FILENO);
    ::dup2(log, STDERR_FILENO);
    ::execve(arguments[0], arguments, environment);
    ::_exit(127);
}

std::vector<std::string> merged_environment(const std::map<std::string, std::string>& added) {
    std::vector<std::string> merged;
    for (char** entry = environ; *entry != nullptr; ++entry) {
        const std::string text{*entry};
        if (!added.contains(text.substr(0, text.find('=')))) merged.push_back(text);
    }
    for (const auto& [key, value] : added) merged.push_back(std::format("{}={}", key, value));
    return merged;
}

std::vector<char*> pointers(std::vector<std::string>& texts) {
    std::vector<char*> all;
    for (auto& text : texts) all.push_back(text.data());
    all.push_back(nullptr);
    return all;
}

}  // namespace

Result<void> Children::start(const Spec& spec) {
    const PermissionScope caller{User::caller};  // each node drops its own privileges
    if (::access(spec.arguments.front().c_str(), X_OK) != 0) {
        return failure(ErrorCode::io_failed,
                       std::format("cannot start {}: {}", spec.arguments.front(), std::strerror(errno)));
    }
    const int log = ::open(spec.log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
    if (log < 0)
        return failure(ErrorCode::io_failed,
                       std::format("{} cannot be written: {}", spec.log.string(), std::strerror(errno)));
    const auto log_offset = static_cast<std::uintmax_t>(::lseek(log, 0, SEEK_END));
    auto arguments = spec.arguments;
    auto environment = merged_environment(spec.environment);
    const auto argument_pointers = pointers(arguments);
    const auto environment_pointers = pointers(environment);
    const auto parent = ::getpid();
    const auto pid = ::fork();
    if (pid == 0) exec_child(argument_pointers.data(), environment_pointers.data(), log, parent);
    ::close(log);
    if (pid < 0)
        return failure(ErrorCode::io_failed, std::format("cannot start {}: {}", spec.name, std::strerror(errno)));
    std::erase_if(children_, [&](const Child& child) { return child.name == spec.name && !child.running; });
    children_.push_back({.name = spec.name, .log = spec.log, .pid = pid, .log_offset = log_offset});
    return {};
}

void Children::reap(const std::function<void(const Child&)>& each) {
    for (auto& child : children_) {
        int status = 0;
        if (!child.running || ::waitpid(child.pid, &status, WNOHANG) != child.pid) continue;
        child.running = false;
        if (WIFEXITED(status)) child.exit_code = WEXITSTATUS(status);
        child.ending = WIFEXITED(status) ? std::format("exit code {}", WEXITSTATUS(status))
                                         : std::format("signal {}", WTERMSIG(status));
        each(child);
    }
}

void Children::read_logs(const std::function<void(const Child&, const std::string&)>& each) {
    const PermissionScope caller{User::caller};
    for (auto& child : children_) {
        std::ifstream log{child.log};
        log.seekg(static_cast<std::streamoff>(child.log_offset));
        for (std::string line; std::getline(log, line).good(); child.log_offset += line.size() + 1) each(child, line);
    }
}

bool Children::any_running(const std::string& name_prefix) const {
    for (const auto& child : children_) {
        if (child.running && child.name.starts_with(name_prefix)) return true;
    }
    return false;
}

void Children::stop(const std::string& name_prefix, std::chrono::milliseconds timeout) {
    const auto signal_all = [&](int signal) {
        for (const auto& child : children_) {
            if (child.running && child.name.starts_with(name_prefix)) ::kill(child.pid, signal);
        }
    };
    signal_all(SIGTERM);
    for (const auto until = std::chrono::steady_clock::now() + timeout; any_running(name_prefix);) {
        if (std::chrono::steady_clock::now() >= until) signal_all(SIGKILL);
        std::this_thread::sleep_for(std::chrono::milliseconds{5});
        reap([](const Child&) {});
    }
}

std::filesystem::path program_folder() {
    std::error_code error;
    return std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
}

}  // namespace anel::command
