// `anel`: the command-line tool for a ring. It has the options and help of every command, but leaves the work of the
// optional features to `anel-extras`.

#include "client/tools/gateway/command.hpp"
#include "client/tools/send/command.hpp"
#include "common/base/print_error.hpp"
#include "common/cli/console.hpp"
#include "common/os/optional_program.hpp"
#include "features/backup/commands/commands.hpp"
#include "features/command_support/chosen_ring.hpp"
#include "features/erasure/commands/command.hpp"
#include "features/keys/commands/commands.hpp"
#include "features/monitoring/commands/commands.hpp"
#include "features/monitoring/commands/doctor/command.hpp"
#include "features/reading/commands/commands.hpp"
#include "features/reading/commands/export/command.hpp"
#include "features/repair/commands/commands.hpp"
#include "features/repair/commands/verify.hpp"
#include "features/retention/commands/commands.hpp"
#include "features/settings/variables.hpp"
#include "features/signing/commands/commands.hpp"
#include "programs/anel/command_line.hpp"
#include "programs/anel/commands.hpp"
#include "ring/core/version.hpp"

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
    const auto in_extras = [](const auto& /*flags*/) { return needs_extras; };
    add("Basic", {up_command(), send_command(find_nodes, find_folder, in_extras), watch_command(), read_command(),
                  status_command()});
    add("Operator", {doctor_command(nullptr), verify_command(in_extras), repair_command(), reset_command(),
                     key_command(), settings_command(), rotate_command(), prune_command(), reader_command()});
    add("Other", {mirror_command(), demo_command(), completion_command(), help_command()});
    add("Optional", {gateway_command(find_nodes, find_folder, in_extras), backup_command(in_extras),
                     restore_command(in_extras), migrate_command(in_extras), export_command(in_extras),
                     erase_command(in_extras), sign_command(in_extras), prove_command(in_extras)});
    return all;
}

}  // namespace anel::command

int main(int argc, char** argv) {
    using namespace anel::command;
    const int exit_code = run_command_line(all_commands(), argc, argv);
    if (exit_code != needs_extras) return exit_code;
    return fail(argv[1], anel::exec_optional_program("anel-extras", anel::version_text(), argv));
}
