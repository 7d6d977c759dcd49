// `anel erase`. `anel` contains only command.cpp, which has the options and help. The rest is in `anel-extras`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/cli/command.hpp"
#include "features/reading/commands/filter_flags.hpp"

namespace anel::command {

struct EraseFlags {
    std::string folder;
    std::vector<std::string> sequences;
    std::optional<std::string> since;
    std::optional<std::string> until;
    FilterFlags filter;
    std::string reason;
    std::vector<std::string> backups;
    std::string nodes;
    std::string key_file;
    double timeout_s = 30;
    bool yes = false;
};

[[nodiscard]] Command erase_command(const Run<EraseFlags>& run);
/// Does the work, and returns the exit code.
[[nodiscard]] int run_erase(const EraseFlags& flags);

}  // namespace anel::command
