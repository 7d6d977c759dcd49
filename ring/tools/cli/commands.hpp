// The subcommands of `anel`, and what they have in common.
#pragma once

#include <chrono>
#include <memory>
#include <string>

#include "common/result.hpp"
#include "ring/tools/cli/command_line.hpp"
#include "ring/tools/cli/this_machine.hpp"

namespace anel::command {

// Exit codes shared by all commands (docs/reference/exit-codes.md). The others are defined with their command.
inline constexpr int exit_success = 0;
inline constexpr int exit_incomplete = 1;
inline constexpr int exit_usage = 2;

/// Returns the commands in the order that --help lists them.
[[nodiscard]] std::vector<Command> all_commands();
Command send_command();
Command gateway_command();
Command read_command();
Command watch_command();
Command status_command();
Command up_command();
Command demo_command();
Command completion_command();
Command help_command();
Command export_command();
Command mirror_command();
Command verify_command();
Command sign_command();
Command prove_command();
Command repair_command();
Command reset_command();
Command backup_command();
Command restore_command();
Command rotate_command();
Command settings_command();
Command prune_command();
Command migrate_command();
Command doctor_command();
Command key_command();
Command reader_command();

/// Adds `--nodes`, which defaults to ANEL_NODES.
void add_nodes_option(Command& command, std::string& nodes);
/// Parses `--nodes`, or returns the folder's default_nodes() if it is empty. Fails with `bad_configuration`.
[[nodiscard]] Result<std::vector<std::string>> nodes_of(const std::string& option,
                                                        const std::string& folder = default_data_folder());
/// Adds `--key`. Its default is ANEL_KEY.
void add_key_option(Command& command, std::string& key_file);
/// Adds the data folder as an optional positional argument.
void add_folder_argument(Command& command, std::string& folder);
/// Adds `--timeout`, in seconds. Its default is the current value of `seconds`.
void add_timeout_option(Command& command, double& seconds, const std::string& help);
/// Converts a `--timeout` to milliseconds. Fails with `bad_configuration` unless it is between 0.001 and 86400 seconds.
[[nodiscard]] Result<int> timeout_ms_of(double seconds);
/// The value of an environment variable; empty if it is not set.
[[nodiscard]] std::string variable(const char* name);
/// Whether standard output is a terminal that understands escape sequences.
[[nodiscard]] bool output_is_terminal();
/// Whether output_is_terminal() is true and NO_COLOR is not set.
[[nodiscard]] bool output_has_colors();

/// Escapes unprintable characters, since a message may contain untrusted file names.
[[nodiscard]] std::string printable(std::string_view text);
/// Prints "anel COMMAND: text" to standard error, and returns `exit_code`.
int fail(const char* command, const std::string& text, int exit_code);
int fail(const char* command, const Error& error, int exit_code);
/// Prints an error. Returns `exit_usage` for a bad argument or folder, and otherwise `exit_incomplete`.
int fail(const char* command, const Error& error);

/// Whether SIGINT or SIGTERM has been received since catch_signals().
[[nodiscard]] bool signalled();
/// Installs handlers for SIGINT and SIGTERM. These signals then interrupt a blocked call with EINTR, such as a write to
/// a pipe that nobody reads.
void catch_signals();
/// Makes signalled() report SIGHUP too, unless the signal is ignored, as under nohup.
void catch_hangup();
/// Like catch_signals(), for commands that print until Ctrl-C. If standard output is a terminal, interrupted system
/// calls are restarted. Without this, Ctrl-C could make an ordinary write to the terminal fail with EINTR.
void catch_signals_while_printing();
/// Sleeps for this long, or until signalled() is true.
void sleep_for(std::chrono::duration<double> time);

}  // namespace anel::command
