// Decides when a file that has no position is compared with what was sent, and acts on the result.
#pragma once

#include "ring/tools/send/follow/losses.hpp"
#include "ring/tools/send/follow/match.hpp"

namespace anel::command {

class WaitingFiles {
public:
    enum class Step {
        nothing,     ///< no waiting file needs anything
        changed,     ///< a file is being read now, or one was overwritten. The next pass should begin at once
        blocked,     ///< a file is not ready yet, and newer ones may have to wait for it
        needs_acks,  ///< a file is to be compared, which can be done only when all batches are acked
    };

    WaitingFiles(LogFiles& files, Losses& losses, SendState& state, const FollowContext& context)
        : files_{files}, losses_{losses}, state_{state}, context_{context} {}

    /// Gives a position to the oldest waiting file that can have one, and closes copies and empty files on the way.
    /// @param piece_bytes  the size of the largest message   @param is_last  the sender is about to end
    [[nodiscard]] Step start_next(std::size_t piece_bytes, bool is_last);

private:
    [[nodiscard]] const FileEntry& entry(std::uint64_t key) const { return state_.files.at(key); }
    [[nodiscard]] bool has_newer_text(std::size_t index);
    [[nodiscard]] bool is_complete(const OpenFile& file, bool has_newer) const;
    [[nodiscard]] bool is_due(const OpenFile& file, bool has_newer) const;
    [[nodiscard]] bool blocks_newer_files(const OpenFile& file, bool has_newer);
    [[nodiscard]] bool may_close(const OpenFile& file, bool is_last) const;
    void close(const OpenFile& file);
    [[nodiscard]] Result<bool> compare(OpenFile& file, bool has_newer, std::size_t piece_bytes);
    [[nodiscard]] bool any_was_overwritten();
    void record_copy(OpenFile& file, const Match& match);
    [[nodiscard]] Result<void> start(OpenFile& file, Match match);

    LogFiles& files_;
    Losses& losses_;
    SendState& state_;
    const FollowContext& context_;
};

}  // namespace anel::command
