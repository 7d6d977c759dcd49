// A data folder as a source of messages, for a reader that waits for new ones.
#pragma once

#include "ring/services/reading/folder_reader.hpp"
#include "ring/services/reading/round_watch.hpp"

namespace anel {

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

    std::filesystem::path folder_;
    FolderReader reader_;
    std::optional<RoundWatch> watch_;  ///< made for the first wait: a user may have only few of these
    std::optional<std::chrono::steady_clock::time_point> failing_since_;
};

}  // namespace anel
