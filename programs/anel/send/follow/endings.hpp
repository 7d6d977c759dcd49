// Handles the end of a file's life: sending a final partial line, closing the file, and reporting a possible loss.
//
// - A file is *closed* when it is no longer listed, has been sent completely, and no writer has it open.
// - A file that is truncated, or disappears while we do not have it open, is a *possible loss*, unless it is finished
//   or has a successor.
// - A file is *finished* when it has been sent completely, no writer has it open, we have started a newer file of its
//   series, and it is rotated or has been idle for `idle_time`. This only suppresses the loss warning. The file stays
//   open, and is read again if it grows.
#pragma once

#include "programs/anel/send/follow/log_files.hpp"

namespace anel::command {

/// What to do with a last line that has no newline.
enum class PartialLine {
    hold,   ///< Keep the line until the file changes, because its writer may complete it.
    retry,  ///< Check again shortly. The file is rotated, but was written to very recently.
    send,   ///< Send the line as it is.
};

class Endings {
public:
    Endings(LogFiles& files, SendState& state, const FollowContext& context)
        : files_{files}, state_{state}, context_{context} {}

    /// Applies the rules above to all files. This invalidates references to files.
    /// @param is_stopping  true if the sender is shutting down and has received all its acks
    /// @return false if a missing file may be in the middle of a rotation. Call again after the next scan.
    bool check(bool is_stopping);
    /// Decides what to do with a last line that has no newline.
    [[nodiscard]] PartialLine partial_line_action(const FollowedFile& file, bool is_stopping);
    [[nodiscard]] bool has_partial_line(const FollowedFile& file) const;

private:
    [[nodiscard]] const FileEntry& entry(std::uint64_t key) const { return state_.files.at(key); }
    void find_newest();
    [[nodiscard]] const FollowedFile* newer_than(const FollowedFile& file);
    [[nodiscard]] bool is_rotated(const FollowedFile& file);
    [[nodiscard]] bool is_sent(const FollowedFile& file) const;
    void check_listed(FollowedFile& file, bool is_stopping);
    void check_unlisted(FollowedFile& file, bool is_stopping);
    void check_gone(bool is_stopping);
    [[nodiscard]] std::optional<std::string> missing_number(const FollowedFile& file);
    [[nodiscard]] bool report_if_lasting(std::uint64_t key, const std::string& why, bool is_stopping);
    void settle(std::uint64_t key);
    void forget_oldest();

    LogFiles& files_;
    SendState& state_;
    const FollowContext& context_;
    std::map<std::string, std::uint64_t> newest_;  ///< the key of the newest file of each series
    /// The time at which we first noticed each file's absence. `missing_before_` holds the result of the previous
    /// check.
    std::map<std::uint64_t, FollowTime> missing_;
    std::map<std::uint64_t, FollowTime> missing_before_;
};

}  // namespace anel::command
