#include "ring/tools/cli/command_line.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "ring/core/version.hpp"
#include "ring/node/settings/variables.hpp"
#include "ring/tools/cli/commands.hpp"

namespace anel::command {
namespace {

constexpr const char* program_summary =
    "Anel: a durable token ring. Messages pushed to any node are written to one file, exactly once.";
constexpr const char* program_examples = R"(Examples:
  anel up                         a ring of five nodes and five clients on this machine
  anel send "hello, ring"         push a message and wait until it is durable
  anel COMMAND --help             the options of a command, with an example)";

int report_usage(const std::string& program, const std::string& why) {
    fmt::print(stderr, "{}: {}; see {} --help\n", program, why, program);
    return exit_usage;
}

/// `anel` with nothing but options.
int run_without_command(const std::vector<Command>& commands, std::span<const std::string> arguments) {
    bool version = false;
    const std::vector<Option> options{{"--version", &version, "Display program version information and exit"}};
    const auto request = parse_arguments(options, arguments.first(std::min<std::size_t>(arguments.size(), 1)));
    if (request && *request == Request::help) {
        std::string rows;
        for (const auto& command : commands) rows += help_row(command.name, command.summary);
        fmt::print("{}\n{}\nSubcommands:\n{}\n{}\n", program_summary, options_help("anel", options, "SUBCOMMAND"), rows,
                   program_examples);
        return 0;
    }
    if (!version) return report_usage("anel", "the first argument must be a command");
    fmt::print("anel {}\n", version_text());
    return 0;
}

}  // namespace

int run_command_line(const std::vector<Command>& commands, int argc, char** argv) {
    const std::vector<std::string> arguments{argv + 1, argv + argc};
    if (arguments.empty() || arguments[0].starts_with('-')) return run_without_command(commands, arguments);
    const auto command = std::ranges::find(commands, arguments[0], &Command::name);
    if (command == commands.end()) return report_usage("anel", arguments[0] + " is not a command");
    const auto program = "anel " + command->name;
    const auto request = parse_arguments(command->options, std::span{arguments}.subspan(1));
    if (!request) return report_usage(program, request.error().message());
    if (*request == Request::help) {
        fmt::print("{}\n{}\n{}\n", command->summary, options_help(program, command->options), command->footer);
        return 0;
    }
    for (const auto& line : unknown_variables(own_variables(), true)) fmt::print(stderr, "{}: {}\n", program, line);
    return command->run();
}

}  // namespace anel::command
