// Finds the position from which to read an unknown file.
//
// The file may be a copy, an archive or a replacement of a file that was already sent, called its *original*. This
// class finds candidates by name, compares their contents, passes the facts to classify(), and applies the verdict.
#pragma once

#include "programs/anel/send/follow/log_files.hpp"

namespace anel::command {

// Decides whether an unknown file is new, or continues or duplicates a file that was already sent (its *original*).
// The rules are listed in docs/internals/following-logs.md, and verdict_test.cpp checks them against that table.

/// The length of a file, compared with the part of its original that was sent.
enum class Length { shorter, equal, longer };

/// The facts needed to compare an unknown file with a known file that may be its original.
struct MatchFacts {
    bool has_original = true;  ///< A known file has a related name and the same first lines.
    Length length = Length::equal;
    bool contents_differ = false;    ///< The overlapping data differs, or could not be compared.
    bool has_same_path = false;      ///< The file has replaced the original.
    bool has_same_mtime = false;     ///< The file has the original's mtime, possibly rounded down to the second.
    bool shares_many_lines = false;  ///< The files share too many lines to be just a common header.
    bool resembles_another = false;  ///< The file shares more lines with a candidate that was ruled out.
    bool is_archive = false;
    bool matches_pattern = false;  ///< The file was selected by a pattern rather than by name.
    bool may_be_growing = false;   ///< The file was just written to, and the sender has time to wait.

    bool original_exists = false;
    bool original_is_archive = false;
    bool original_is_unsent = false;      ///< None of the original has been acknowledged yet.
    bool original_is_being_sent = false;  ///< More of the original is about to be sent or acknowledged.
    bool original_may_have_rest = false;  ///< The original is open, and is at least as long as the file.
    bool original_is_continued = false;   ///< Sending has already continued from another, incomplete copy.
    bool original_is_finished = false;    ///< The original is finished, or is itself a duplicate.
    /// The original is so large that identical contents are unlikely to come from running the same job twice.
    bool original_is_large = false;
};

enum class Verdict {
    new_file,      ///< Send the whole file, unless another candidate turns out to be its original.
    continuation,  ///< Skip the data that was already sent from the original, and send the rest.
    duplicate,     ///< Send nothing, and compare again if the file grows.
    wait,          ///< Decide later.
};

/// The rule that produced a verdict, in the order of the table in the reference.
enum class MatchRule {
    no_original,
    original_first,
    partial_line,
    copy_in_progress,
    different_contents,
    already_continued,
    longer_replacement,
    restored,
    rewritten,
    shared_header,
    next_run,
    longer_copy,
    longer_than_original,
    short_sibling,
    copy,
};

struct Classification {
    Verdict verdict;
    MatchRule rule;
};

/// Applies the first rule that fits. A `wait` verdict never depends on `contents_differ`, so the caller can postpone
/// the final hash comparison until the verdict is no longer `wait`.
[[nodiscard]] Classification classify(const MatchFacts& facts);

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
