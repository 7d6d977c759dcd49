// Decides from where a new file is read.
//
// It is read from its start, unless two things show that it was made from a file that was sent, its *twin*: its name,
// and the hash of its text. Equal text alone proves nothing, because two runs of a job may say the same.
#pragma once

#include "ring/tools/send/follow/log_files.hpp"

namespace anel::command {

class Origins {
public:
    Origins(LogFiles& files, const SendOptions& options, SendState& state, const FollowContext& context);

    /// One turn of the search. At its end the file has a reader, or it is a copy and has nothing to send.
    /// @param is_last  the sender is about to end, and does not wait for writers to pause
    [[nodiscard]] Result<Turn> search(FollowedFile& file, bool is_last);
    /// An error if the file is a finished one that `shred` has filled with random bytes.
    [[nodiscard]] Result<void> refuse_shredded(const FollowedFile& file);

private:
    enum class Length { shorter, equal, longer };  ///< of a file, compared with what was sent of its twin

    [[nodiscard]] const FileEntry& entry(std::uint64_t key) const { return state_.files.at(key); }
    [[nodiscard]] bool may_come_from(const FollowedFile& file, std::uint64_t key);
    [[nodiscard]] bool may_have_rest_of(const FollowedFile& file, std::uint64_t key);
    [[nodiscard]] bool is_being_sent(std::uint64_t key);
    [[nodiscard]] Result<bool> is_unread_original(FollowedFile& live, const FollowedFile& file);
    [[nodiscard]] Result<std::uint64_t> next_twin(FollowedFile& file);
    [[nodiscard]] Result<Turn> check_archive(FollowedFile& file, bool is_last);
    [[nodiscard]] Result<Turn> compare(FollowedFile& file, bool is_last);
    [[nodiscard]] Result<std::optional<bool>> is_beginning_of_twin(FollowedFile& file);
    [[nodiscard]] bool is_proof(const FollowedFile& file, Length length);
    [[nodiscard]] Turn reject(FollowedFile& file);
    [[nodiscard]] Result<Turn> conclude(FollowedFile& file, Length length);
    [[nodiscard]] Result<Turn> start_whole(FollowedFile& file);
    [[nodiscard]] Result<bool> is_alike(const FollowedFile& file, std::uint64_t key);
    [[nodiscard]] bool replaces_sent_file(const FollowedFile& file);
    [[nodiscard]] Result<void> warn_if_alike(const FollowedFile& file);
    [[nodiscard]] Result<bool> may_contain_unread(const FollowedFile& file, std::uint64_t key);
    [[nodiscard]] Result<void> succeed_unread_original(const FollowedFile& file);

    LogFiles& files_;
    const SendOptions& options_;
    SendState& state_;
    const FollowContext& context_;
    std::uint64_t last_started_ns_ = 0;
};

}  // namespace anel::command
