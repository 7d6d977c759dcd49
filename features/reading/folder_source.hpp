// A MessageSource that reads from a data folder and can wait for new messages.
#pragma once

#include "features/reading/folder_reader.hpp"
#include "features/reading/round_watch.hpp"

namespace anel {

/// All functions can fail like those of FolderReader.
class FolderSource final : public MessageSource {
public:
    explicit FolderSource(const std::filesystem::path& folder) : folder_{folder}, reader_{folder} {}

    [[nodiscard]] ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) override;
    [[nodiscard]] ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                                            std::chrono::milliseconds wait) override;
    [[nodiscard]] ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                                           std::chrono::milliseconds wait) override;

private:
    [[nodiscard]] ReadResult<ReadBatch> read_or_wait(const Cursor& cursor, std::size_t bytes,
                                                     std::chrono::milliseconds wait);
    /// Suppresses transient errors on a network or VM share, where stale cached files can look like corruption. After
    /// an error, this closes the folder, waits, and returns nullopt so that the caller retries. The error is returned
    /// only if it persists for a few seconds.
    template <class Answer>
    [[nodiscard]] ReadResult<std::optional<Answer>> unless_cached(ReadResult<Answer> answer,
                                                                  std::chrono::milliseconds wait);

    std::filesystem::path folder_;
    FolderReader reader_;
    std::optional<RoundWatch> watch_;  ///< created on first use, because inotify instances are limited per user
    std::optional<std::chrono::steady_clock::time_point> failing_since_;
};

}  // namespace anel
