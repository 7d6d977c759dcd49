// Warns about files that appear to belong to a log but are not selected by any `--follow` argument.
#pragma once

#include "programs/anel/send/follow/log_files.hpp"

namespace anel::command {

class UnreadFiles {
public:
    UnreadFiles(LogFiles& files, const SendState& state, const FollowContext& context)
        : files_{files}, state_{state}, context_{context} {}

    /// Call this after each scan. It warns once about each file that has existed for at least `grace`.
    void check(std::chrono::milliseconds grace);
    /// Returns an error if the writer appears to have switched to a file that is not followed.
    [[nodiscard]] std::optional<Error> unread_successor() const;

private:
    [[nodiscard]] bool is_unread(const LogFile& file) const;
    void check_siblings(const LogFile& renamed);

    LogFiles& files_;
    const SendState& state_;
    const FollowContext& context_;
    std::map<std::string, FollowTime> related_since_;  ///< when each path was first seen, or `never` once reported
    std::set<std::uint64_t> renamed_;                  ///< keys of files that were renamed to unrecognized names
};

}  // namespace anel::command
