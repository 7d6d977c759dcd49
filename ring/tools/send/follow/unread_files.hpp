// Warns of files that look as if they belonged to a log, but that the user has not named.
#pragma once

#include "ring/tools/send/follow/log_files.hpp"

namespace anel::command {

class UnreadFiles {
public:
    UnreadFiles(LogFiles& files, const SendState& state, const FollowContext& context)
        : files_{files}, state_{state}, context_{context} {}

    /// After each scan. It names each such file once, when it has been there for `grace`.
    void check(std::chrono::milliseconds grace);
    /// An error if the writer seems to have gone on in a file that is not read.
    [[nodiscard]] std::optional<Error> unread_successor() const;

private:
    [[nodiscard]] bool is_unread(const LogFile& file) const;
    void check_siblings(const LogFile& renamed);

    LogFiles& files_;
    const SendState& state_;
    const FollowContext& context_;
    std::map<std::string, FollowTime> related_since_;  ///< by path; `never` once it was named
    std::set<std::uint64_t> renamed_;                  ///< the keys of the files that have names which no rule knows
};

}  // namespace anel::command
