// A MessageSource that reads an excerpt. It reports gaps, but does not check that the messages are authentic.
#pragma once

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "common/reading/source.hpp"
#include "store/read/excerpt.hpp"

namespace anel {

/// An excerpt has no ledger id and no round hashes, so its cursors have neither.
/// All functions can fail with `unreadable` if a file cannot be read, or with `damaged` if a line is invalid or there
/// are no messages.
class ExcerptSource final : public MessageSource {
public:
    explicit ExcerptSource(Excerpt excerpt) : excerpt_{std::move(excerpt)} {}

    /// A search by time reads all files.
    /// Also fails with `malformed` for a search by offset.
    ReadResult<std::optional<Bounds>> find(const Search& search, std::chrono::milliseconds wait) override;
    /// Also fails with `malformed` if the cursor has a ledger id or a hash, or with `removed` at a gap.
    ReadResult<std::optional<ReadBatch>> read(const Cursor& cursor, std::size_t bytes,
                                              std::chrono::milliseconds wait) override;
    /// Always fails with `name_refused`.
    ReadResult<std::optional<CommittedCursor>> commit_cursor(const CommitCursor& request,
                                                             std::chrono::milliseconds wait) override;

private:
    /// Finds the first message of each file, and the last message of all, unless that was done before.
    ReadResult<void> survey();
    /// Moves to the first message of the file with this index in `excerpt_.names`.
    ReadResult<void> open_file(std::size_t file);
    /// Moves to the next message of the open file.
    ReadResult<void> advance();
    /// Moves to this message. Fails with `removed` if the excerpt does not have it.
    ReadResult<void> seek(Sequence wanted);

    Excerpt excerpt_;
    std::map<Sequence, std::size_t> files_;  ///< the indexes of the files that have messages, by their first sequence
    std::optional<Sequence> end_;            ///< set by survey()
    std::optional<std::pair<Search, Bounds>> found_;  ///< the last search by time
    std::size_t file_ = 0;
    std::optional<ExcerptLines> lines_;
    std::optional<RoundText> message_;  ///< the current line of `lines_`; unset at the end, or after an error
    std::deque<std::string> texts_;     ///< the lines of the last batch, each of which is a separate part of its round
};

}  // namespace anel
