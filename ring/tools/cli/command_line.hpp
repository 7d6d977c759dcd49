// Describes the subcommands of `anel` as plain data, which drives both the parser and the completion scripts.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "ring/os/arguments.hpp"

namespace anel::command {

struct Command {
    std::string name;
    std::string summary;
    /// Runs the command and returns its exit code. The closure owns the variables that receive the option values.
    std::function<int()> run;
    std::vector<Option> options{};
    std::string footer{};  ///< the end of --help: exit codes and examples
    std::string group{};   ///< `anel --help` lists it under "GROUP commands:"
    /// Hints for users who try an option from a similar program. Each entry pairs a space-separated list of such
    /// options with our alternative.
    std::vector<std::pair<std::string_view, std::string_view>> hints{};
    std::vector<std::string_view> synonyms{};  ///< other names that users may guess for this command

    /// @return the new option, valid until the next call
    Option& add(const std::string& option, const Destination& destination, const std::string& help,
                const std::string& value_name = {}) {
        return options.emplace_back(Option{option, destination, help, value_name});
    }
};

/// Prints the help of the command with this name, or of the program if the name is empty. Returns the exit code.
[[nodiscard]] int print_help(const std::vector<Command>& commands, const std::string& name);

/// Parses the arguments, runs the selected command, and returns its exit code.
[[nodiscard]] int run_command_line(const std::vector<Command>& commands, int argc, char** argv);

}  // namespace anel::command
