// Logging for nodes and gateways. Each line starts with the time and level. Under journald, which adds its own
// timestamps, it starts with the priority instead (sd-daemon(3)).
#pragma once

#include <format>
#include <optional>
#include <span>
#include <string>

#include "anel/ids.hpp"
#include "common/base/exit_status.hpp"

namespace anel {

enum class LogLevel { debug, info, warning, error };

[[nodiscard]] bool is_logged(LogLevel level);

/// Formats and writes one line, unless its level is disabled. Thread-safe. If standard error is not being read, lines
/// are queued, and are dropped once the queue is full.
void write_log(LogLevel level, std::string_view format, std::format_args arguments);

template <class... Args>
void log_debug(std::format_string<Args...> format, Args&&... args) {
    write_log(LogLevel::debug, format.get(), std::make_format_args(args...));
}
template <class... Args>
void log_info(std::format_string<Args...> format, Args&&... args) {
    write_log(LogLevel::info, format.get(), std::make_format_args(args...));
}
template <class... Args>
void log_warning(std::format_string<Args...> format, Args&&... args) {
    write_log(LogLevel::warning, format.get(), std::make_format_args(args...));
}
template <class... Args>
void log_error(std::format_string<Args...> format, Args&&... args) {
    write_log(LogLevel::error, format.get(), std::make_format_args(args...));
}

/// Logs the active warnings that were not active before.
void log_new_warnings(std::span<const std::string> before, std::span<const std::string> active);

/// Starts the thread that writes the log. Until then, messages go directly to standard error, without a time or level.
/// @param level  the minimum level to log: "debug", "info", "warn" or "error"
void start_log(const std::string& level);

/// Discards all messages from now on.
void silence_log();

/// Adds the node's id to every log line. Safe to call while other threads are logging.
void name_in_log(std::optional<NodeId> id);

/// Call this before the program exits. Writes the queued lines followed by `last_line`, and gives up after a few
/// seconds.
void finish_log(const std::string& last_line = {});

/// Prints why the node is exiting, and returns the exit code. Works without start_log().
int report_exit(const ExitStatus& status);

}  // namespace anel
