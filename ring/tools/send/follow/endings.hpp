// Decides when a file has ended: when its last half line is sent, when it is closed, and when its going is a possible loss.
//
// - A file is *closed* when no listing has it, all of it is sent, and no writer has it open. That is no loss.
// - A file that goes while it is not open, or that is truncated, is a *possible loss*, unless it is finished or has a
//   successor.
// - A file is *finished* when all of it is sent, no writer has it open, a newer file of its series has begun, and it is
//   rotated or has been idle for long. This only spares an alarm: the file stays open, and is read if it grows.
#pragma once

#include "ring/tools/send/follow/log_files.hpp"

namespace anel::command {

class Endings {
public:
    Endings(LogFiles& files, SendState& state, const FollowContext& context)
        : files_{files}, state_{state}, context_{context} {}

    /// Applies these rules to all files. This invalidates references to files.
    /// @param is_last  the sender is about to end, and has all its acks
    /// @return false: something is missing that may be in the middle of a rotation, so call it again after a scan
    bool check(bool is_last);
    /// What becomes of a last line without its end. `done`: it waits for its writer. `more`: it is sent as it is.
    [[nodiscard]] Turn fate_of_half_line(const FollowedFile& file, bool is_last);
    [[nodiscard]] bool has_half_line(const FollowedFile& file) const;

private:
    [[nodiscard]] const FileEntry& entry(std::uint64_t key) const { return state_.files.at(key); }
    void find_newest();
    [[nodiscard]] const FollowedFile* newer_than(const FollowedFile& file);
    [[nodiscard]] bool is_rotated(const FollowedFile& file);
    [[nodiscard]] bool is_sent(const FollowedFile& file) const;
    void check_listed(FollowedFile& file, bool is_last);
    void check_unlisted(FollowedFile& file, bool is_last);
    void check_gone(bool is_last);
    [[nodiscard]] std::optional<std::string> missing_number(const FollowedFile& file);
    [[nodiscard]] bool report_if_lasting(std::uint64_t key, const std::string& why, bool is_last);
    void settle(std::uint64_t key);
    void forget_oldest();

    LogFiles& files_;
    SendState& state_;
    const FollowContext& context_;
    std::map<std::string, std::uint64_t> newest_;  ///< the key of the newest file of each series
    /// Since when something is missing, by key: in this check, and in the one before.
    std::map<std::uint64_t, FollowTime> missing_;
    std::map<std::uint64_t, FollowTime> missing_before_;
};

}  // namespace anel::command
