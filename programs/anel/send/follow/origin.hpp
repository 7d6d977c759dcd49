// Finds the position from which to read an unknown file.
//
// The file may be a copy, an archive or a replacement of a file that was already sent, called its *original*. This
// class finds candidates by name, compares their contents, passes the facts to classify(), and applies the verdict.
#pragma once

#include "programs/anel/send/follow/log_files.hpp"
#include "programs/anel/send/follow/verdict.hpp"

namespace anel::command {

class Origins {
public:
    Origins(LogFiles& files, const SendOptions& options, SendState& state, const FollowContext& context);

    /// Performs one step of the search for the file's original. When the search ends, we either start reading the file
    /// or mark it as a duplicate.
    /// @param is_stopping  true if the sender is shutting down and cannot wait for writers to pause
    Result<Turn> search(FollowedFile& file, bool is_stopping);
    /// Returns an error if `shred` has overwritten a finished file with random bytes.
    Result<void> refuse_shredded(const FollowedFile& file);

private:
    [[nodiscard]] const FileEntry& entry(std::uint64_t key) const { return state_.files.at(key); }
    [[nodiscard]] bool may_come_from(const FollowedFile& file, std::uint64_t key);
    [[nodiscard]] bool may_have_rest_of(const FollowedFile& file, std::uint64_t key);
    [[nodiscard]] bool is_being_sent(std::uint64_t key);
    Result<bool> probe_live_original(FollowedFile& live, const FollowedFile& file);
    Result<std::uint64_t> next_original(FollowedFile& file);
    Result<Turn> check_archive(FollowedFile& file, bool is_stopping);
    Result<Turn> compare(FollowedFile& file, bool is_stopping);
    Result<std::optional<bool>> is_prefix_of_original(FollowedFile& file);
    [[nodiscard]] MatchFacts gather_facts(const FollowedFile& file, Length length, bool is_stopping);
    Result<Turn> apply_verdict(FollowedFile& file, const MatchFacts& facts, bool is_stopping);
    [[nodiscard]] Turn reject(FollowedFile& file);
    void record_successor(const FollowedFile& file, std::uint64_t key, const MatchFacts& facts);
    Result<void> inherit_from_original(FollowedFile& file, const MatchFacts& facts);
    void mark_duplicate(FollowedFile& file);
    Result<Turn> start_whole(FollowedFile& file);
    Result<bool> is_alike(const FollowedFile& file, std::uint64_t key);
    [[nodiscard]] bool replaces_sent_file(const FollowedFile& file);
    Result<void> warn_if_alike(const FollowedFile& file);
    Result<bool> probe_unread_entry(const FollowedFile& file, std::uint64_t key);
    Result<void> succeed_unread_original(const FollowedFile& file);

    LogFiles& files_;
    const SendOptions& options_;
    SendState& state_;
    const FollowContext& context_;
    std::uint64_t last_started_ns_ = 0;
};

}  // namespace anel::command
