// Decides which of the files beside a log are to be read, and what may have been missed. It reads no file.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ring/command/send/log_folder.hpp"
#include "ring/command/send/state.hpp"

namespace anel::command {

struct FoundRotation {
    std::vector<LogFile*> to_read{};          ///< the new files of the log, the oldest first
    std::vector<FileIdentity> passed_over{};  ///< replaces the list of the state
    std::vector<std::string> doubts{};        ///< each is a reason why lines may be missing
};

/// What the follower has found out about the files that it knew.
struct KnownFiles {
    FileIdentity newest{};  ///< also if it is gone; 0: there was none
    bool newest_is_unread = false;
    bool copied = false;  ///< one was truncated, or replaced by a copy. Then other new files may be copies, too
};

[[nodiscard]] bool is_counted(const SendState& state, const LogFile& file);
[[nodiscard]] bool is_passed_over(const SendState& state, const LogFile& file);

/// If the newest file of the state is `app.log.3` now, the one of `app.log.1` and `app.log.2` that is not there.
[[nodiscard]] std::optional<std::string> missing_number(const SendState& state, const LogListing& listing);

/// A new file with a number or a date in its name is read if it has appeared together with a new live file: then it had
/// the name of the log for a while. One that appears while the live file stays is a copy, and is passed over.
[[nodiscard]] FoundRotation find_rotation(const SendState& state, const KnownFiles& known, LogListing& listing);

}  // namespace anel::command
