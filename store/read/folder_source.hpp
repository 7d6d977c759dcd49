// A MessageSource that reads from a data folder and can wait for new messages.
#pragma once

#include "common/base/file_watch.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {

// Wakes a reader when new rounds may be available.
//
// After each sync, a node reads one byte of `.anel/ledger`, which triggers an inotify event. This needs no writes, and
// the node does not track its readers. A node may die between the sync and the read, so every wait needs a timeout.

class RoundWatch {
public:
    /// The minimum time between refreshes. On a busy ring, this short delay lets one refresh pick up many rounds.
    static constexpr std::chrono::milliseconds refresh_interval_min{1};
    /// The polling interval to use when the user's inotify limits are exhausted.
    static constexpr std::chrono::milliseconds poll_interval{10};

    explicit RoundWatch(const std::filesystem::path& folder);

    /// Clears pending notifications. Call this before each refresh, or a round may be missed.
    void rearm();
    /// Returns a descriptor that becomes readable on a notification, or -1 if the caller must poll instead.
    [[nodiscard]] int descriptor() const { return is_armed_ ? watch_.descriptor() : -1; }
    /// Waits until new rounds may be available, the timeout expires, or a signal arrives.
    void wait(std::chrono::milliseconds timeout) const;

private:
    std::filesystem::path file_;
    FileWatch watch_;
    bool is_armed_ = false;
    std::chrono::steady_clock::time_point armed_at_;
};

/// All functions can fail like those of FolderReader.
class FolderSource final : public MessageSource {
public:
    explicit FolderSource(const std::filesystem::path& folder) : folder_{folder}, reader_{folder} {}

    ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) override;
    ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                              std::chrono::milliseconds wait) override;
    ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                             std::chrono::milliseconds wait) override;

private:
    ReadResult<ReadBatch> read_or_wait(const Cursor& cursor, std::size_t bytes, std::chrono::milliseconds wait);
    /// After an error on a network or VM share, closes the folder, so that a retry sees its current files.
    template <class Answer>
    ReadResult<std::optional<Answer>> mark_if_stale(ReadResult<Answer> answer);

    std::filesystem::path folder_;
    FolderReader reader_;
    std::optional<RoundWatch> watch_;  ///< created on first use, because inotify instances are limited per user
};

}  // namespace anel
