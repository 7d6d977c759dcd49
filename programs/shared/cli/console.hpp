// How a command talks to its user: exit codes, error messages, the terminal and signals.
#pragma once

#include <chrono>
#include <string>

#include "common/base/result.hpp"

namespace anel::command {

// Exit codes shared by all commands (docs/reference/exit-codes.md). The others are defined with their command.
inline constexpr int exit_success = 0;
inline constexpr int exit_incomplete = 1;
inline constexpr int exit_usage = 2;

/// The value of an environment variable; empty if it is not set.
[[nodiscard]] std::string variable(const char* name);
/// Whether standard output is a terminal that understands escape sequences.
[[nodiscard]] bool output_is_terminal();
/// Whether output_is_terminal() is true and NO_COLOR is not set.
[[nodiscard]] bool output_has_colors();

/// Escapes unprintable characters, since a message may contain untrusted file names.
[[nodiscard]] std::string printable(std::string_view text);
/// If standard output is a terminal, replaces the lines from offset `begin` on with their printable() form.
void escape_for_terminal(std::string& lines, std::size_t begin = 0);
/// Prints lines that may contain a user's text, after escape_for_terminal().
void print_lines(std::string lines);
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
