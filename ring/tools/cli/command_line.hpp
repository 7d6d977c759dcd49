// The command line of `anel` as plain data: what each subcommand takes, and what it does. The parser and the completion
// scripts are both made from it.
//
// CLI11 does the parsing. Only command_line.cpp includes it, because it adds ten seconds to the compilation of a file.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace anel::command {

/// Where the value of an option goes. A bool makes it a flag. A std::optional stays empty if the option is not given.
using Destination =
    std::variant<bool*, std::string*, std::vector<std::string>*, int*, double*, std::uint64_t*,
                 std::optional<std::uint64_t>*, std::optional<std::int64_t>*, std::function<void(const std::string&)>>;

/// An option, a flag or a positional argument.
struct Option {
    std::string name;  ///< "--nodes", or without dashes for a positional argument
    Destination destination;
    std::string help;
    std::string value_name;  ///< what --help calls the value: "FILE", "start|end|N"
    bool required = false;
    bool show_default = false;            ///< --help shows the value that the destination starts with
    std::string variable{};               ///< the environment variable that is read if the option is not given
    std::vector<std::string> one_of{};    ///< the allowed values; empty: any
    std::vector<std::string> excludes{};  ///< names of earlier options
    std::string needs{};                  ///< the name of an earlier option
};

struct Command {
    std::string name;
    std::string summary;
    std::function<int()> run;  ///< returns the exit code; it owns the destinations of the options
    std::vector<Option> options{};
    std::string footer{};  ///< the end of --help: exit codes and examples

    /// @return the new option, valid until the next call
    Option& add(const std::string& option, const Destination& destination, const std::string& help,
                const std::string& value_name = {}) {
        return options.emplace_back(Option{option, destination, help, value_name});
    }
};

/// Parses the arguments and runs the command that they name. @return the exit code
[[nodiscard]] int run_command_line(const std::vector<Command>& commands, int argc, char** argv);

}  // namespace anel::command
