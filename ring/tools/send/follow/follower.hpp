// The source of `anel send --follow`. Its one rule: a guess may delay a line, or repeat it with a warning, but never
// skips one silently. Decision 0059 has the design.
//
//     log_folder    lists the files that the user has named
//     first_scan    prepares the state for a first run, or for other names
//     log_files     opens them, and notices their changes
//     follower      WHEN a file is read: each that has changed gets one bounded turn in each pass
//     origin        FROM WHERE a new file is read
//     endings       when a file is CLOSED, and when that is a possible loss
//     unread_files  warns of files that the user may have forgotten to name
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "ring/tools/send/line_source.hpp"

namespace anel::command {

using FollowTime = std::chrono::steady_clock::time_point;

struct FollowContext {
    std::filesystem::path state_file{};  ///< is never read as a file of the log
    std::function<void(const std::string&)> say = print_send_notice;
    std::function<FollowTime()> now = std::chrono::steady_clock::now;
    std::function<std::chrono::system_clock::time_point()> wall = std::chrono::system_clock::now;
    std::optional<std::size_t> open_files_max{};  ///< none: as many as the limit on descriptors allows
};

/// Options and state must outlive the source. `bad_configuration`: a name is that of a folder or a pipe, the state is
/// of another log, or the line of `--restart-at` is not there.
[[nodiscard]] Result<std::unique_ptr<LineSource>> open_follower(const SendOptions& options, SendState& state,
                                                                FollowContext context);

}  // namespace anel::command
