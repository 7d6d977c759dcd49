// Selects the subcommand of `anel`, and prints the help.
#pragma once

#include <string>
#include <vector>

#include "programs/shared/cli/command.hpp"

namespace anel::command {

/// Prints the help of the command with this name, or of the program if the name is empty. Returns the exit code.
[[nodiscard]] int print_help(const std::vector<Command>& commands, const std::string& name);

/// Parses the arguments, runs the selected command, and returns its exit code. The process has its
/// original permissions again afterwards.
[[nodiscard]] int run_command_line(const std::vector<Command>& commands, int argc, char** argv);

}  // namespace anel::command
