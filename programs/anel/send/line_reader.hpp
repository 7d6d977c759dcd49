// Splits a file, an archive or a stream into messages, and keeps a running hash of the data.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/files/io/file.hpp"
#include "programs/anel/send/input_format.hpp"
#include "programs/anel/send/state.hpp"
#include "programs/anel/send/unpacked_input.hpp"

struct XXH3_state_s;

namespace anel::command {

/// The maximum size of one read, unless a single line is longer.
inline constexpr std::size_t batch_bytes_max = 1024 * 1024 + 1;
/// A run of at least this many zeros is treated as a hole rather than as data.
inline constexpr std::size_t hole_bytes_min = 64;

/// One batch of messages. The views remain valid until the reader's next read.
struct ReadLines {
    SavedBatch batch{};
    std::vector<std::string_view> messages{};
    bool has_more = false;  ///< the source has more work to do immediately, even if `messages` is empty
};

/// Each line becomes a message, even if it is empty. A line that exceeds the message size limit is split
/// (pieces.hpp). If the separator is a line feed, the input is text: messages lack the CR of a CR LF and the byte order
/// mark, but positions and hashes count them.
///
/// All functions can fail with `io_failed`, or with `malformed` if an archive is corrupt. Those that return lines also
/// fail like check_is_text().
class LineReader {
public:
    struct Wanted {
        std::string name;  ///< used in warnings and errors
        char separator = '\n';
        double silence_s = 0;  ///< how long to wait for a stream to replay lines that were already sent
    };
    /// Creates a reader for `--resume`, starting at the descriptor's current offset. Also fails like
    /// UnpackedInput::of_input().
    static Result<LineReader> of_input(File file, Wanted wanted);
    /// Creates a reader for `--follow`, starting at offset 0. Archives are decompressed.
    /// Also fails with `unsupported` for an unknown compression format.
    static Result<LineReader> of_log(File file, Wanted wanted);
    /// Treats an uncompressed file as if it ended at this offset.
    void limit_to(std::uint64_t bytes) { limit_ = bytes; }

    /// Skips the part of `file` that is already in the ledger, and returns whether its hash still matches. The reader
    /// must not be past `file.position_bytes()`.
    Result<bool> pass_counted(const FileEntry& file);
    /// These functions advance to the given line count or byte offset. They return false if the source is too short.
    Result<bool> pass_lines(std::uint64_t lines);
    Result<bool> pass_bytes(std::uint64_t bytes);
    /// Like pass_bytes(), but faster because it does not count lines. Call pass_counted() to restore the line count.
    Result<bool> skip_to(std::uint64_t bytes);

    /// Buffers up to a megabyte of available data, or more if take() has found a longer line.
    /// @param wait  how long to wait if a stream has no data
    /// @return whether a stream produced more data
    Result<bool> fill(std::chrono::milliseconds wait = {});
    /// Like fill(), but skips holes (runs of zero bytes), and stops before any zeros at the end of the file. Each call
    /// skips at most a few megabytes.
    /// @param text_bytes  where the file's data ended before this call
    /// @return true if the buffer holds only a partial line that is followed by a hole
    Result<bool> fill_without_zeros(std::uint64_t text_bytes);
    /// Returns complete lines from the buffer, or one piece of a line. The input file is synced first, so that a power
    /// failure cannot remove lines from it that we have already sent.
    /// @param prefix  put before each line; at most half of `message_bytes`
    Result<ReadLines> take(std::size_t message_bytes, std::string_view prefix = {}, std::uint64_t most = UINT64_MAX);
    /// Returns up to `most` of the messages that an earlier reader has taken before `end`, or none if the input is too short.
    Result<ReadLines> take_again(const Prefix& end, std::uint64_t most, std::size_t message_bytes,
                                 std::string_view prefix);
    /// Returns whether the input has this hash at this offset, which is at most a batch ahead.
    Result<bool> leads_to(const Prefix& end);
    /// Returns the remainder of the buffer after take() as one message.
    Result<ReadLines> take_rest(std::size_t message_bytes, std::string_view prefix = {});

    /// Frees the buffer of a plain file. rest() is empty until the next fill().
    void release_buffer();
    /// Frees most of tail().
    void release_tail();

    [[nodiscard]] const Prefix& position() const { return position_; }
    /// Returns the hash of everything read so far, followed by `more`.
    [[nodiscard]] std::uint64_t hash_with(std::string_view more) const;
    [[nodiscard]] const Fingerprint& fingerprint() const { return fingerprint_; }
    /// Returns the bytes just before the position. For a log, at least 256 KiB are kept until release_tail().
    [[nodiscard]] const std::string& tail() const { return tail_; }
    /// Returns the buffered data after the position.
    [[nodiscard]] std::string_view rest() const { return text_; }
    /// Returns whether the last fill() reached the end of the file or stream.
    [[nodiscard]] bool at_end() const { return at_end_; }
    /// Returns whether the data before the position was truncated or overwritten. If so, reading stops.
    [[nodiscard]] bool changed() const { return changed_; }
    /// Returns whether the file is a truncated archive. This is only meaningful when at_end() is true.
    [[nodiscard]] bool is_partial_archive() const { return stream_ && stream_->is_partial_archive(); }
    /// Returns whether the position is in the middle of a line.
    [[nodiscard]] bool is_inside_line() const {
        return position_.bytes > mark_bytes_ && tail_.back() != wanted_.separator;
    }
    [[nodiscard]] bool is_archive() const { return stream_ && stream_->is_archive(); }
    [[nodiscard]] const std::string& name() const { return wanted_.name; }
    void rename(std::string name) { wanted_.name = std::move(name); }

private:
    using Hash = std::unique_ptr<XXH3_state_s, void (*)(XXH3_state_s*)>;
    enum class PieceEnd { inside_line, separator, end_of_text };

    LineReader(File file, Wanted wanted);

    [[nodiscard]] bool is_text() const { return wanted_.separator == '\n'; }
    Result<void> begin_text();
    [[nodiscard]] std::string_view last_bytes() const;
    Result<bool> fill_from_file();
    Result<bool> fill_from_stream(std::chrono::milliseconds wait);
    Result<bool> need(std::size_t bytes);
    Result<bool> pass_begun(const SavedBatch& batch, std::uint64_t messages);
    Result<ReadLines> give(ReadLines lines, std::size_t bytes, std::uint64_t whole_lines);
    [[nodiscard]] bool is_after_piece() const;
    [[nodiscard]] bool needs_mark(std::size_t piece_bytes) const;
    Result<ReadLines> give_piece(std::string_view piece, PieceEnd end, std::string_view prefix);
    void add_prefix(std::string_view prefix, std::vector<std::string_view>& messages);
    void consume(std::size_t bytes, std::uint64_t lines);

    File file_;  ///< shared by all readers of the same log file
    Wanted wanted_;
    bool is_file_ = false;
    bool is_log_ = false;
    std::unique_ptr<UnpackedInput> stream_;  ///< null for an uncompressed file, which is read at any offset
    std::uint64_t origin_ = 0;
    std::uint64_t limit_ = UINT64_MAX;
    std::size_t fill_bytes_ = batch_bytes_max;  ///< how far fill() reads ahead
    std::unique_ptr<char[]> buffer_;
    std::size_t buffer_bytes_ = 0;
    std::string_view text_;         ///< the part of the buffer that follows the position
    std::size_t hidden_bytes_ = 0;  ///< buffered bytes left out of `text_`, from the first hole onward
    std::string tail_;
    std::string prefixed_;  ///< storage for the last batch, if its messages have a prefix or a mark
    Prefix position_;
    Hash hash_;
    Fingerprint fingerprint_;
    std::uint64_t marked_lines_ = 0;  ///< the number of lines that `fingerprint_` covers
    std::uint64_t text_bytes_ = 0;    ///< the last argument to fill_without_zeros()
    std::uint64_t synced_ = 0;        ///< the file is synced up to this offset
    std::uint64_t long_line_ = 0;     ///< the last line that was reported as too long
    std::size_t mark_bytes_ = 0;      ///< the size of the byte order mark that was skipped
    bool at_end_ = false;
    bool changed_ = false;
};

/// Returns what `--with-filename` puts before each line. A very long path is cut, so that half of a message remains for the line.
[[nodiscard]] inline std::string filename_prefix(const std::string& name, std::size_t message_bytes) {
    return name.substr(0, message_bytes / 2) + ":";
}

/// Finds the size of a file without its trailing zeros. Initialize `bytes` to the file size; it is updated in place.
/// Each call skips sparse regions and reads at most 16 MiB. Returns false if another call is needed.
/// Fails with `io_failed`.
Result<bool> trim_zeros(const File& file, std::uint64_t& bytes);

}  // namespace anel::command
