// The options of `anel erase`.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "programs/anel/support/filter_flags.hpp"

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

}  // namespace anel::command
