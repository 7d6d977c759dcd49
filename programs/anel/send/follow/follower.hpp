// The line source for `anel send --follow`. It never skips a line silently. If it cannot tell whether a line was
// already sent, it either waits or sends the line with a warning. See docs/internals/following-logs.md for the rules.
//
//     log_folder    lists the files that the user selected
//     identity      pairs the listed files with their entries in the state
//     first_scan    prepares the state for a first run or for changed arguments
//     log_files     opens the files, detects changes, and defines the phases of a file
//     follower      gives each changed file one turn per pass, according to its phase
//     origin        compares an unknown file with the files that were already sent
//     verdict       decides whether that file is new, a continuation or a duplicate
//     endings       closes files and reports possible losses
//     unread_files  warns about files that the user may have forgotten to select
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "programs/anel/send/line_source.hpp"

namespace anel::command {

using FollowTime = std::chrono::steady_clock::time_point;

struct FollowContext {
    std::filesystem::path state_file{};  ///< never followed, even if a pattern matches it
    std::function<void(const std::string&)> warn = print_send_notice;
    std::function<FollowTime()> now = std::chrono::steady_clock::now;
    std::function<std::chrono::system_clock::time_point()> wall = std::chrono::system_clock::now;
    std::optional<std::size_t> open_files_max{};  ///< derived from the file descriptor limit by default
};

/// `options` and `state` must outlive the source. Fails with `bad_configuration` if an argument is a folder or a pipe,
/// the state belongs to a different log, or the `--restart-at` line does not exist.
/// While it looks for that line, it also fails like LineReader::of_log().
Result<std::unique_ptr<LineSource>> open_follower(const SendOptions& options, SendState& state, FollowContext context);

}  // namespace anel::command
