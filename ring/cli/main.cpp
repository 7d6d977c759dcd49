// `anel`: the command-line tool for a ring.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <system_error>

#include "client/tools/gateway/command.hpp"
#include "client/tools/send/command.hpp"
#include "common/files/privilege.hpp"
#include "ring/cli/commands.hpp"

std::vector<anel::command::Command> anel::command::all_commands() {
    std::vector<Command> all;
    const auto add = [&all](const char* group, std::initializer_list<Command> commands) {
        for (const auto& command : commands) all.emplace_back(command).group = group;
    };
    const FindNodes find_nodes = [](const std::string& option) { return nodes_of(option); };
    add("Messaging", {send_command(find_nodes), gateway_command(find_nodes), read_command(), watch_command(),
                      export_command(), mirror_command(), reader_command()});
    add("Ring", {up_command(), demo_command(), status_command(), doctor_command(), key_command()});
    add("Storage", {settings_command(), rotate_command(), prune_command(), backup_command(), restore_command(),
                    repair_command(), migrate_command(), reset_command()});
    add("Audit", {verify_command(), sign_command(), prove_command()});
    add("Other", {completion_command(), help_command()});
    return all;
}

int main(int argc, char** argv) {
    using namespace anel::command;
    // If the reader of our output goes away (`anel watch | head`), the program exits quietly, like any Unix filter.
    std::signal(SIGPIPE, SIG_DFL);
    const anel::PrivilegeGuard guard;
    int exit_code = exit_incomplete;
    try {
        exit_code = run_command_line(all_commands(), argc, argv);
    } catch (const std::system_error&) {  // thrown by fmt::print on a write error
        if (std::ferror(stdout) == 0 && std::ferror(stderr) == 0) throw;
    }
    if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return exit_code;
    std::fputs("anel: cannot write to standard output\n", stderr);
    return std::max(exit_code, exit_incomplete);
}
