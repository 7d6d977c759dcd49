// Reports a possible loss: bytes that were not sent are gone, or may be. It also warns of files that are not read.
//
// A report comes before the state forgets its reason, so a crash can repeat it, but not lose it.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "ring/tools/send/follow/log_files.hpp"

namespace anel::command {

class Losses {
public:
    Losses(LogFiles& files, SendState& state, const FollowContext& context)
        : files_{files}, state_{state}, context_{context} {}

    /// These two stand around each scan. They check whether files may have come and gone unseen.
    void before_scan();
    /// @param added  how many new files it has found
    void after_scan(std::size_t added);
    /// Checks the entries. No file that could continue one of them may be left to compare.
    /// @param grace  for so long a file may be missing, because it may be under way to another name
    /// @return false: something is missing, and its grace has not ended
    bool check(std::chrono::milliseconds grace);
    /// Names the files that look as if they belonged to the log, when they have been there for so long.
    void warn_of_related(std::chrono::milliseconds grace);
    /// Before another file takes over this entry.
    void taken_over(std::uint64_t key, const OpenFile& by);
    void report(const std::string& why);

    [[nodiscard]] std::uint64_t count() const { return count_; }
    /// An error if the writer seems to have gone on in a file that is not read.
    [[nodiscard]] std::optional<Error> unread_successor() const;

private:
    [[nodiscard]] std::uint64_t newest_key() const;
    [[nodiscard]] std::optional<std::string> missing_number(std::uint64_t key) const;
    void check_unread_siblings(const LogFile& renamed);
    [[nodiscard]] std::optional<std::string> loss_of(std::uint64_t key) const;
    [[nodiscard]] std::uint64_t key_with_text_of(std::uint64_t key) const;
    void reopen_copy_of_newest();
    [[nodiscard]] std::set<std::string> logs_with_unread_rotations() const;
    [[nodiscard]] bool was_rotated_unread(std::uint64_t key) const;

    LogFiles& files_;
    SendState& state_;
    const FollowContext& context_;
    std::map<std::uint64_t, FollowTime> missing_since_;  ///< by key
    std::map<std::string, FollowTime> related_since_;    ///< by path; the highest time once it was named
    std::set<std::uint64_t> renamed_;  ///< the keys of the files whose names no rule knew at the last scan
    std::uint64_t newest_ = 0;         ///< the key of the newest file before this scan
    bool newest_was_open_ = false;
    std::uint64_t count_ = 0;
};

}  // namespace anel::command
