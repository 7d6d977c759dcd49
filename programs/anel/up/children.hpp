// Manages child processes that exit with their parent.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace anel::command {

class Children {
public:
    struct Spec {
        std::string name;
        std::vector<std::string> arguments;              ///< the first is the program's path
        std::map<std::string, std::string> environment;  ///< added to the environment of this process
        std::filesystem::path log;
    };
    struct Child {
        std::string name;
        std::filesystem::path log;
        pid_t pid = 0;
        bool running = true;
        std::string ending{};           ///< "exit code 0" or "signal 9", once the child has terminated
        int exit_code = -1;             ///< -1 unless the child exited normally
        std::uintmax_t log_offset = 0;  ///< where read_logs() continues
    };

    ~Children() { stop("", std::chrono::milliseconds{0}); }

    /// Fails with `io_failed` if the program or its log cannot be opened.
    Result<void> start(const Spec& spec);
    /// Reaps the children that have exited, and calls `each` for every one.
    void reap(const std::function<void(const Child&)>& each);
    /// Calls `each` for every complete line that a child has logged since the last call.
    void read_logs(const std::function<void(const Child&, const std::string&)>& each);
    /// Sends SIGTERM to the children whose names have this prefix, and SIGKILL to those still running after `timeout`.
    void stop(const std::string& name_prefix, std::chrono::milliseconds timeout);
    [[nodiscard]] const std::vector<Child>& all() const { return children_; }
    [[nodiscard]] bool any_running(const std::string& name_prefix) const;

private:
    std::vector<Child> children_;
};

/// Returns the folder that contains the running executable, or an empty path if it is unknown.
[[nodiscard]] std::filesystem::path program_folder();

}  // namespace anel::command
