// The subcommands of `anel`. Each adds itself to the command line.
#pragma once

#include <string>

#include "client/command/command_line.hpp"

namespace anel::command {

// Exit codes that all commands have (docs/OPERATIONS.md, section 8). The other ones are in the file of their command.
inline constexpr int exit_success = 0;
inline constexpr int exit_incomplete = 1;
inline constexpr int exit_usage = 2;

void add_send(CommandLine& app);
void add_watch(CommandLine& app);
void add_status(CommandLine& app);
void add_up(CommandLine& app);
void add_demo(CommandLine& app);
void add_completion(CommandLine& app);
void add_export(CommandLine& app);
// These read the ledger itself, and so need the ring's libraries.
void add_verify(CommandLine& app);
void add_repair(CommandLine& app);
void add_backup(CommandLine& app);
void add_migrate(CommandLine& app);
void add_doctor(CommandLine& app);
void add_key(CommandLine& app);

/// Adds `--nodes`. Its default is ANEL_NODES, or the five ports of the demonstration.
void add_nodes_option(Subcommand& command, std::string& nodes);
/// Adds `--key`. Its default is ANEL_KEY.
void add_key_option(Subcommand& command, std::string& key_file);
/// The folder of output.txt if none is named: ANEL_DATA, else ./shared_data, else the present folder.
[[nodiscard]] std::string default_data_folder();

/// Prints "anel COMMAND: text" to standard error, and returns `exit_code`.
int fail(const char* command, const std::string& text, int exit_code);

/// Whether SIGINT or SIGTERM has come since catch_signals().
[[nodiscard]] bool signalled();
void catch_signals();

}  // namespace anel::command
