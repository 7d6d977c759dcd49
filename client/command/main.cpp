// `anel`: the command that people use for a ring.
#include <algorithm>
#include <csignal>
#include <cstdio>
#include <system_error>

#include "client/command/commands.hpp"

int main(int argc, char** argv) {
    using namespace anel::command;
    // If the reader of our output goes away (`anel watch | head`), the program ends quietly, as every filter does.
    std::signal(SIGPIPE, SIG_DFL);
    CommandLine line;
    add_send(line);
    add_watch(line);
    add_export(line);
    add_status(line);
    add_up(line);
    add_demo(line);
    add_verify(line);
    add_repair(line);
    add_backup(line);
    add_migrate(line);
    add_doctor(line);
    add_key(line);
    add_completion(line);
    int exit_code = exit_incomplete;
    try {
        exit_code = line.run(argc, argv);
    } catch (const std::system_error&) {  // fmt::print throws it if it cannot write
        if (std::ferror(stdout) == 0 && std::ferror(stderr) == 0) throw;
    }
    if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return exit_code;
    std::fputs("anel: standard output cannot be written\n", stderr);
    return std::max(exit_code, exit_incomplete);
}
