// The command line of `aneld`. Flags override environment variables.
#pragma once

#include <string>
#include <vector>

#include "programs/shared/settings/settings.hpp"

namespace anel {

struct CommandLine {
    Settings settings;
    std::string print;  ///< if not empty, print this and exit (--help, --version, --print-config)
};

/// Fails with `bad_configuration`.
/// @param arguments  excluding the program name
Result<CommandLine> read_command_line(const std::vector<std::string>& arguments,
                                      const Variables& variables = own_variables());

}  // namespace anel
