// The list of all commands, and those that belong to no feature.
#pragma once

#include <vector>

#include "common/cli/command.hpp"

namespace anel::command {

/// Returns the commands in the order that --help lists them.
[[nodiscard]] std::vector<Command> all_commands();

[[nodiscard]] Command up_command();
[[nodiscard]] Command demo_command();
[[nodiscard]] Command completion_command();
[[nodiscard]] Command help_command();

}  // namespace anel::command
