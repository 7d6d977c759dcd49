// Child processes that end when their parent does.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <filesystem>
#include <functional>
#include <map>
#include <string>
#include <vector>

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
        std::string ending{};  ///< "exit code 0" or "signal 9", after it has ended
        int exit_code = -1;    ///< -1: it did not end by exit()
    };

    ~Children() { stop("", std::chrono::milliseconds{0}); }

    /// @return an error for people; empty: the child runs.
    [[nodiscard]] std::string start(const Spec& spec);
    /// Checks which children have ended, and calls `each` for every one of them.
    void reap(const std::function<void(const Child&)>& each);
    /// Sends SIGTERM to the children whose names have this prefix, and SIGKILL to those still running after `timeout`.
    void stop(const std::string& name_prefix, std::chrono::milliseconds timeout);
    [[nodiscard]] const std::vector<Child>& all() const { return children_; }
    [[nodiscard]] bool any_running(const std::string& name_prefix) const;

private:
    std::vector<Child> children_;
};

}  // namespace anel::command
