// `anel help`: the same text as --help.
#include <memory>

#include "programs/anel/command_line.hpp"
#include "programs/anel/commands.hpp"

namespace anel::command {

Command help_command() {
    auto name = std::make_shared<std::string>();
    Command command{"help", "Show help for a command", [name] { return print_help(all_commands(), *name); }};
    command.add("command", name.get(), "The command (default: list all commands)", "NAME");
    command.footer = "Exit codes: 0 success, 2 usage error or unknown command.\n\nExample:\n  anel help send";
    return command;
}

}  // namespace anel::command
