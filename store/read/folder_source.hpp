// A MessageSource that reads from a data folder and can wait for new messages.
#pragma once

#include "store/read/folder_reader.hpp"
#include "store/read/round_watch.hpp"

namespace anel {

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
