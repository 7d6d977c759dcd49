// `anel`: the command-line tool for a ring.
#include "common/base/print_error.hpp"
#include "programs/anel/command_line.hpp"
#include "programs/anel/commands.hpp"
#include "programs/shared/settings/settings.hpp"

namespace anel::command {
namespace {

/// Makes the command first warn about misspelled environment variables.
Command with_variable_check(Command command) {
    command.run = [name = command.name, work = command.run] {
        for (const auto& line : unknown_variables(own_variables(), true)) print_error("anel {}: {}\n", name, line);
        return work();
    };
    return command;
}

}  // namespace

std::vector<Command> all_commands() {
    std::vector<Command> all;
    const auto add = [&all](const char* group, std::initializer_list<Command> commands) {
        for (const auto& command : commands) all.emplace_back(with_variable_check(command)).group = group;
    };
    add("Basic", {up_command(), send_command(), watch_command(), read_command(), status_command()});
    add("Operator", {setup_command(), doctor_command(), verify_command(), repair_command(), reset_command(),
                     key_command(), settings_command(), rotate_command(), prune_command(), reader_command()});
    add("Other", {mirror_command(), demo_command(), completion_command(), help_command()});
    add("Optional", {gateway_command(), backup_command(), restore_command(), migrate_command(), export_command(),
                     erase_command(), sign_command(), prove_command()});
    return all;
}

}  // namespace anel::command

int main(int argc, char** argv) {
    using namespace anel::command;
    return run_command_line(all_commands(), argc, argv);
}
