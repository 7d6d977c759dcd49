#include "programs/anel/command_line.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <format>
#include <print>
#include <system_error>

#include "common/base/print_error.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/edit_distance.hpp"
#include "programs/shared/cli/console.hpp"
#include "ring/core/version.hpp"

namespace anel::command {
namespace {

constexpr const char* program_summary =
    "Anel: a durable token ring. Messages sent to any node are appended to one file, exactly once.";
constexpr const char* program_footer =
    R"(Examples:
  anel up                     start a local ring of five nodes and five clients
  anel send "hello, ring"     send a message and wait until it is durable
  anel watch                  print new messages as they are written
  anel help send              show a command's options and examples)";

int report_usage(const std::string& program, const std::string& why) {
    print_error("{}: {}; see {} --help\n", program, why, program);
    return exit_usage;
}

/// Suggests a command that starts with `name`, or is within two typos of it.
int report_unknown_command(const std::vector<Command>& commands, const std::string& name) {
    const auto distance = [&](const Command& command) {
        const bool is_match =
            std::ranges::count(command.synonyms, name) > 0 || (name.size() >= 3 && command.name.starts_with(name));
        return is_match ? 0 : edit_distance(name, command.name);
    };
    const auto& nearest = *std::ranges::min_element(commands, {}, distance);
    const auto what = printable(name) + " is not a command";
    if (distance(nearest) > std::min<std::size_t>(2, name.size() / 2)) return report_usage("anel", what);
    print_error("anel: {}; did you mean anel {}?\n", what, nearest.name);
    return exit_usage;
}

/// If you change this layout, update docs/manual/manual.sh and manual.awk, which parse it.
void print_program_help(const std::vector<Command>& commands) {
    std::string rows;
    for (std::string_view group; const auto& command : commands) {
        if (std::exchange(group, command.group) != command.group) rows += std::format("\n{} commands:\n", group);
        rows += help_row(command.name, command.summary);
    }
    bool version = false;
    const std::vector<Option> options{{"--version", &version, "Print the version and exit"}};
    std::print("{}\n{}{}\n{}\n", program_summary, options_help("anel", options, "COMMAND"), rows, program_footer);
}

/// Handles `anel` without a subcommand.
int run_without_command(const std::vector<Command>& commands, std::span<const std::string> arguments) {
    if (arguments.empty()) {
        print_program_help(commands);
        return exit_usage;
    }
    if (arguments[0] == "-h" || arguments[0] == "--help") return print_help(commands, "");
    if (arguments[0] != "--version") return report_usage("anel", "the first argument must be a command");
    std::print("anel {}\n", version_text());
    return exit_success;
}

int dispatch(const std::vector<Command>& commands, int argc, char** argv) {
    const std::vector<std::string> arguments{argv + 1, argv + argc};
    if (arguments.empty() || arguments[0].starts_with('-')) return run_without_command(commands, arguments);
    const auto command = std::ranges::find(commands, arguments[0], &Command::name);
    if (command == commands.end()) return report_unknown_command(commands, arguments[0]);
    const auto program = "anel " + command->name;
    const auto request = parse_arguments(command->options, std::span{arguments}.subspan(1), command->hints);
    if (!request) return report_usage(program, request.error().message());
    if (*request == Request::help) return print_help(commands, command->name);
    if (command->typed != nullptr) *command->typed = arguments;
    const int exit_code = command->run();
    // Without it, files seem to be missing.
    if (exit_code != exit_success && ::access("/proc/self", F_OK) != 0 && errno == ENOENT)
        print_error("{}: Anel reaches its files through /proc, which is missing: mount /proc\n", program);
    return exit_code;
}

}  // namespace

int print_help(const std::vector<Command>& commands, const std::string& name) {
    const auto command = std::ranges::find(commands, name, &Command::name);
    if (name.empty()) print_program_help(commands);
    else if (command == commands.end()) return report_unknown_command(commands, name);
    else std::print("{}\n{}\n{}\n", command->summary, options_help("anel " + name, command->options), command->footer);
    return exit_success;
}

int run_command_line(const std::vector<Command>& commands, int argc, char** argv) {
    // If the reader of our output goes away (`anel watch | head`), the program exits quietly, like any Unix filter.
    std::signal(SIGPIPE, SIG_DFL);
    const PrivilegeGuard guard;
    int exit_code = exit_incomplete;
    try {
        exit_code = dispatch(commands, argc, argv);
    } catch (const std::system_error&) {  // thrown by std::print on a write error
        if (std::ferror(stdout) == 0 && std::ferror(stderr) == 0) throw;
    }
    if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return exit_code;
    std::fputs("anel: cannot write to standard output\n", stderr);
    return std::max(exit_code, exit_incomplete);
}

}  // namespace anel::command
