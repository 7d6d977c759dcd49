// A data folder as a source of messages, for a reader that waits for new ones.
#pragma once

#include "common/file_watch.hpp"
#include "ring/reading/folder_reader.hpp"

namespace anel {

/// The time between two polls while a round waits for its sync. Nothing tells a reader when a sync ends.
inline constexpr std::chrono::milliseconds poll_interval{5};

class FolderSource final : public MessageSource {
public:
    explicit FolderSource(const std::filesystem::path& folder) : folder_{folder}, reader_{folder} {}

    [[nodiscard]] ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) override;
    [[nodiscard]] ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                                            std::chrono::milliseconds wait) override;
    [[nodiscard]] ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                                           std::chrono::milliseconds wait) override;
    [[nodiscard]] const FolderReader& reader() const { return reader_; }

private:
    [[nodiscard]] ReadResult<ReadBatch> read_or_wait(const Cursor& cursor, std::size_t bytes,
                                                     std::chrono::milliseconds wait);
    /// Through a share, a new file beside an old one from the cache looks like damage. So such an error counts only if
    /// it lasts. Until then this closes the folder, waits, and gives no answer.
    template <class Answer>
    [[nodiscard]] ReadResult<std::optional<Answer>> unless_cached(ReadResult<Answer> answer,
                                                                  std::chrono::milliseconds wait);
    /// Waits until more may be durable.
    void await_news(std::chrono::milliseconds wait);

    std::filesystem::path folder_;
    FolderReader reader_;
    std::optional<FileWatch> writes_;  ///< made for the first wait: a user may have only few of these
    std::chrono::milliseconds pause_ = poll_interval;
    std::optional<std::chrono::steady_clock::time_point> failing_since_;
};

}  // namespace anel
