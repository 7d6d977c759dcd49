// An excerpt is a folder with a run of whole rotated files or archives, but without output.txt and without a ledger.
//
// Each `jsonl` line contains its sequence, round and time, so the files describe themselves. They have no checksums or
// index, so they are read from the start, and only signed heads can show that they are authentic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/files/data_folder/folders.hpp"
#include "common/reading/round_text.hpp"
#include "common/reading/source.hpp"
#include "ring/ledger/output/archive.hpp"

namespace anel {

struct Excerpt {
    Folder folder;
    std::vector<std::string> names;  ///< the rotated files and archives, oldest first
    /// All other files that look like output, including the archive of a file that also exists unpacked.
    std::vector<std::string> others;
};

/// Picks the output files among the `names` in a folder.
[[nodiscard]] Excerpt excerpt_of(Folder folder, std::vector<std::string> names);

/// Returns nullopt if the folder is not an excerpt, or cannot be listed. Fails with `bad_configuration` if its files use
/// the `classic` format.
Result<std::optional<Excerpt>> open_excerpt(const std::filesystem::path& folder);

/// Parses the start of a `jsonl` line. Returns the line as a round of one message without a hash, or nullopt if it is not
/// a message. The time is 0 in a line of formats 1 to 4.
[[nodiscard]] std::optional<RoundText> parse_excerpt_line(std::string_view line);

/// Reads one file of an excerpt line by line.
class ExcerptLines {
public:
    /// Fails with `io_failed` if the file cannot be opened or is not a regular file.
    static Result<ExcerptLines> open(const Excerpt& excerpt, const std::string& name);
    /// Returns the next line with its line feed, or an empty view at the end of the file. Skips the lines of spaces that
    /// recovery leaves. The view is valid until the next call. Fails with `io_failed`, also for a damaged archive.
    Result<std::string_view> next();
    [[nodiscard]] const File& file() const { return file_; }
    /// Returns the offset in the file's text at which the last line ended.
    [[nodiscard]] std::uint64_t position() const { return offset_ - (text_.size() - used_); }

private:
    /// Appends more text to `text_`. Returns false at the end of the file.
    Result<bool> fill();

    std::string name_;
    File file_;
    std::optional<ArchiveReader> archive_;  ///< unset for a plain file
    std::uint64_t offset_ = 0;              ///< the number of bytes of text that were read
    std::string text_;
    std::size_t used_ = 0;  ///< the number of bytes of `text_` that were returned
};

// A MessageSource that reads an excerpt. It reports gaps, but does not check that the messages are authentic.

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
