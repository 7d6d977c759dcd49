// Cuts a file, an archive or a stream into messages, and keeps a hash of all that it has read.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/descriptor.hpp"
#include "ring/tools/send/decompressor.hpp"
#include "ring/tools/send/state.hpp"

struct XXH3_state_s;

namespace anel::command {

/// The most that is read at once, unless a single line is longer.
inline constexpr std::size_t batch_bytes_max = 1024 * 1024 + 1;
/// So many zeros in a row are a hole, and no text.
inline constexpr std::size_t hole_bytes_min = 64;

/// Messages of one batch. They are valid until their reader reads again.
struct ReadLines {
    SavedBatch batch{};
    std::vector<std::string_view> messages{};
    bool has_more = false;  ///< there are no messages, but the source has more work to do at once
};

/// A line is a message, also an empty one. A line that is longer than a message may be is cut into several.
class LineReader {
public:
    struct Wanted {
        std::string name;  ///< for people
        char separator = '\n';
        double silence_s = 0;  ///< a stream that is silent for this long, while it repeats old lines, lacks them
    };
    /// For `--resume`. It begins where the descriptor stands.
    LineReader(std::shared_ptr<Descriptor> file, Wanted wanted, std::unique_ptr<Decompressor> archive = {});
    /// For a file of a log. It begins at the start, and decompresses an archive.
    [[nodiscard]] static Result<LineReader> of_log(std::shared_ptr<Descriptor> file, Wanted wanted);
    /// A plain file counts as ending here.
    void limit_to(std::uint64_t bytes) { limit_ = bytes; }

    /// Reads past all of `file` that is in the ledger. It must not stand after `file.position_bytes()`.
    /// @return whether those bytes are the same.
    [[nodiscard]] Result<bool> pass_counted(const FileEntry& file);
    /// Read on until the position has so many lines, or bytes. @return false if there are fewer.
    [[nodiscard]] Result<bool> pass_lines(std::uint64_t lines);
    [[nodiscard]] Result<bool> pass_bytes(std::uint64_t bytes);
    /// The same, but faster, because it does not count lines. pass_counted() sets their number.
    [[nodiscard]] Result<bool> skip_to(std::uint64_t bytes);

    /// Reads what is there, up to a megabyte, or more if take() has found a longer line.
    /// @param wait  for a stream that has nothing   @return whether a stream has given more
    [[nodiscard]] Result<bool> fill(std::chrono::milliseconds wait = {});
    /// The same for a log, without the zeros of a hole or of a mapped file. It passes those that have text after them,
    /// a few megabytes in each call, and stops before the others.
    /// @param text_bytes  where the file's text ended before this call
    /// @return whether it has read only half a line, which zeros have cut off for good
    [[nodiscard]] Result<bool> fill_without_zeros(std::uint64_t text_bytes);
    /// The whole lines that fill() has read. They are synced first, so that no power cut takes them from their file.
    [[nodiscard]] Result<ReadLines> take(std::size_t piece_bytes);
    /// What is left after take(), as one message.
    [[nodiscard]] Result<ReadLines> take_rest(std::size_t piece_bytes);

    /// Frees the buffer of a plain file. rest() is empty until the next fill().
    void release_buffer();
    /// Frees most of tail().
    void release_tail();

    [[nodiscard]] const Prefix& position() const { return position_; }
    /// The hash of all that was read, and then of `more`.
    [[nodiscard]] std::uint64_t hash_with(std::string_view more) const;
    [[nodiscard]] const Fingerprint& fingerprint() const { return fingerprint_; }
    /// The last bytes before the position: for a log, 256 KiB or more if it has them.
    [[nodiscard]] const std::string& tail() const { return tail_; }
    /// What fill() has read after the position.
    [[nodiscard]] std::string_view rest() const { return text_; }
    /// The last fill() has reached the end of the text, or the stream is closed.
    [[nodiscard]] bool at_end() const { return at_end_; }
    /// The bytes before the position are gone, or are others now. Nothing more is read.
    [[nodiscard]] bool changed() const { return changed_; }
    /// At its end: it is an archive whose last part is missing.
    [[nodiscard]] bool is_partial_archive() const { return archive_ && !archive_->is_complete(); }
    /// Whether the position follows a part of a line.
    [[nodiscard]] bool is_inside_line() const { return !tail_.empty() && tail_.back() != wanted_.separator; }
    [[nodiscard]] bool is_archive() const { return archive_ != nullptr; }
    [[nodiscard]] const std::string& name() const { return wanted_.name; }
    void rename(std::string name) { wanted_.name = std::move(name); }

private:
    using Hash = std::unique_ptr<XXH3_state_s, void (*)(XXH3_state_s*)>;

    [[nodiscard]] std::string_view last_bytes() const;
    [[nodiscard]] Result<bool> fill_from_file();
    [[nodiscard]] Result<bool> fill_from_stream(std::chrono::milliseconds wait);
    [[nodiscard]] Result<bool> need(std::size_t bytes);
    [[nodiscard]] Result<bool> pass(const Prefix& prefix);
    [[nodiscard]] Result<bool> pass_begun(const SavedBatch& batch, std::uint64_t messages);
    [[nodiscard]] Result<ReadLines> give(ReadLines lines, std::size_t bytes, std::uint64_t whole_lines);
    void consume(std::size_t bytes, std::uint64_t lines);

    std::shared_ptr<Descriptor> file_;  ///< the readers of a log's file share it
    Wanted wanted_;
    bool is_file_ = false;
    bool is_log_ = false;
    std::unique_ptr<Decompressor> archive_;
    std::uint64_t origin_ = 0;
    std::uint64_t limit_ = UINT64_MAX;
    std::size_t fill_bytes_ = batch_bytes_max;  ///< how far fill() reads ahead
    std::unique_ptr<char[]> buffer_;
    std::size_t buffer_bytes_ = 0;
    std::string_view text_;         ///< the part of the buffer that follows the position
    std::size_t hidden_bytes_ = 0;  ///< follow `text_` in the buffer, and begin with zeros
    std::string tail_;
    Prefix position_;
    Hash hash_;
    Fingerprint fingerprint_;
    std::uint64_t marked_lines_ = 0;  ///< those that `fingerprint_` has seen
    std::uint64_t text_bytes_ = 0;    ///< as given to fill_without_zeros()
    std::uint64_t synced_ = 0;        ///< the file is on the disk up to here
    std::uint64_t long_line_ = 0;     ///< the last line that was reported as too long
    bool at_end_ = false;
    bool changed_ = false;
};

/// Finds the size of a plain file without the zeros at its end. It skips holes, and reads 16 MiB at most.
/// @param bytes  its size with them; it is lowered   @return false: there may be more zeros, so call it again
[[nodiscard]] Result<bool> trim_zeros(int file, std::uint64_t& bytes, std::string_view name);

/// Prints one line on standard error.
void print_send_notice(const std::string& text);

}  // namespace anel::command
