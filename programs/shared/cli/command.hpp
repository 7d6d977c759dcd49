// Describes a subcommand of `anel` as plain data, which drives both the parser and the completion scripts.
#pragma once

#include <algorithm>
#include <climits>
#include <cmath>
#include <functional>
#include <string>
#include <vector>

#include "programs/shared/cli/arguments.hpp"

namespace anel::command {

struct Command {
    std::string name;
    std::string summary;
    /// Runs the command and returns its exit code. The closure owns the variables that receive the option values.
    std::function<int()> run;
    std::vector<Option> options{};
    std::string footer{};  ///< the end of --help: exit codes and examples
    std::string group{};   ///< `anel --help` lists it under "GROUP commands:"
    OptionHints hints{};
    std::vector<std::string_view> synonyms{};   ///< other names that users may guess for this command
    std::vector<std::string>* typed = nullptr;  ///< if set, receives the command's name and arguments

    /// @return the new option, valid until the next call
    Option& add(const std::string& option, const Destination& destination, const std::string& help,
                const std::string& value_name = {}) {
        return options.emplace_back(Option{option, destination, help, value_name});
    }
};

/// Adds `--nodes`, which defaults to ANEL_NODES.
inline void add_nodes_option(Command& command, std::string& nodes) {
    constexpr auto help =
        "Comma-separated host:port list; host:5001..5005 is a port range (default: the data folder's)";
    command.add("--nodes", &nodes, help, "LIST").variable = "ANEL_NODES";
}
/// Adds `--key`. Its default is ANEL_KEY.
inline void add_key_option(Command& command, std::string& key_file) {
    command.add("--key", &key_file, "Client key file, created by anel key new", "FILE").variable = "ANEL_KEY";
}
/// Adds `--timeout`, in seconds. Its default is the current value of `seconds`.
inline void add_timeout_option(Command& command, double& seconds, const std::string& help, std::uint64_t least_ms = 1) {
    command.add("--timeout", as_timeout(&seconds, least_ms), help, "SECONDS").show_default = true;
}
/// Returns at most 24 days.
[[nodiscard]] inline int timeout_ms_of(double seconds) {
    return static_cast<int>(std::min<long>(std::lround(seconds * 1000), INT_MAX));
}

}  // namespace anel::command
