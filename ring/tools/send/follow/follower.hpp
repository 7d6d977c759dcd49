// The source of `anel send --follow`. Decision 0053 has the design.
//
//     LogFolders    lists the files that the user has named
//     LogFiles      keeps an entry of the state for each, and holds those open that may have something to send
//     match_file    compares a file with what was sent, before it is read from its start
//     WaitingFiles  says when that is done, and acts on the result
//     Losses        reports what is gone and was not sent, or may not have been
//     the source    reads the files in their order
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <memory>
#include <string>

#include "ring/tools/send/line_source.hpp"

namespace anel::command {

using FollowTime = std::chrono::steady_clock::time_point;

struct FollowContext {
    std::filesystem::path state_file{};  ///< is never read as a file of the log
    std::function<void(const std::string&)> say = tell_sender;
    std::function<FollowTime()> now = std::chrono::steady_clock::now;
    std::function<std::chrono::system_clock::time_point()> wall = std::chrono::system_clock::now;
};

/// Options and state must outlive the source. `bad_configuration`: a name is that of a folder or a pipe, the state is
/// of another log, or the line of `--restart-at` is not there.
[[nodiscard]] Result<std::unique_ptr<LineSource>> open_follower(const SendOptions& options, SendState& state,
                                                                FollowContext context);

}  // namespace anel::command
