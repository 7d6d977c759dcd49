// The log of a node or a gateway. A line begins with its time and level; in the journal, which adds the time itself, it begins with
// its priority instead (sd-daemon(3)).
//
// spdlog writes the lines. Only log.cpp includes it, because its templates cost each file eight seconds to compile.
#pragma once

#include <fmt/core.h>

#include <optional>
#include <string>

#include "anel/ids.hpp"
#include "common/exit_status.hpp"

namespace anel {

enum class LogLevel { debug, info, warning, error };

/// Formats and writes one line, unless its level is switched off. Any thread may call. If standard error is not being
/// read, lines are queued and then dropped (log_writer.hpp).
void write_log(LogLevel level, fmt::string_view format, fmt::format_args arguments);

template <class... Args>
void log_debug(fmt::format_string<Args...> format, Args&&... args) {
    write_log(LogLevel::debug, format, fmt::make_format_args(args...));
}
template <class... Args>
void log_info(fmt::format_string<Args...> format, Args&&... args) {
    write_log(LogLevel::info, format, fmt::make_format_args(args...));
}
template <class... Args>
void log_warning(fmt::format_string<Args...> format, Args&&... args) {
    write_log(LogLevel::warning, format, fmt::make_format_args(args...));
}
template <class... Args>
void log_error(fmt::format_string<Args...> format, Args&&... args) {
    write_log(LogLevel::error, format, fmt::make_format_args(args...));
}

/// Sends the log to standard error. @param level  the lowest that is written, as ANEL_LOG_LEVEL names it
void start_log(const std::string& level);

/// Puts the node's id into every log line. Other threads may be logging meanwhile.
void name_in_log(std::optional<NodeId> id);

/// Call this before the program exits. Writes the queued lines and then this text, but waits only for a few seconds.
void finish_log(const std::string& last_line = {});

/// Prints the last line, which says why the node exits. This needs no start_log(). @return the exit code
int report_exit(const ExitStatus& status);

}  // namespace anel
