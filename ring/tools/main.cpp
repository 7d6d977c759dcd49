// `anel`: the command-line tool for a ring.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <system_error>

#include "ring/os/privilege.hpp"
#include "ring/tools/cli/commands.hpp"

std::vector<anel::command::Command> anel::command::all_commands() {
    return {send_command(),    gateway_command(), read_command(),      watch_command(), export_command(),
            mirror_command(),  status_command(),  up_command(),        demo_command(),  verify_command(),
            sign_command(),    prove_command(),   repair_command(),    reset_command(), backup_command(),
            migrate_command(), rotate_command(),  settings_command(),  prune_command(), doctor_command(),
            key_command(),     reader_command(),  completion_command()};
}

int main(int argc, char** argv) {
    using namespace anel::command;
    // If the reader of our output goes away (`anel watch | head`), the program ends quietly, as every filter does.
    std::signal(SIGPIPE, SIG_DFL);
    const anel::PrivilegeGuard guard;
    int exit_code = exit_incomplete;
    try {
        exit_code = run_command_line(all_commands(), argc, argv);
    } catch (const std::system_error&) {  // fmt::print throws it if it cannot write
        if (std::ferror(stdout) == 0 && std::ferror(stderr) == 0) throw;
    }
    if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return exit_code;
    std::fputs("anel: standard output cannot be written\n", stderr);
    return std::max(exit_code, exit_incomplete);
}
