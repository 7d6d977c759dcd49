// Cuts a file, an archive or a stream into messages, and keeps a hash of all that it has read.
#pragma once

#include <chrono>
#include <deque>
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

/// So many zeros in a row are a hole, and no text.
inline constexpr std::size_t hole_bytes_min = 64;

/// Messages of one batch. They are valid until their reader reads again.
struct ReadLines {
    SavedBatch batch{};
    std::vector<std::string_view> messages{};
    bool needs_acks = false;  ///< there are no messages, because the source can go on only when all batches are acked
};

/// What a reader remembers of the text before its position, so that a shorter copy is known when the file is gone.
struct RecentText {
    std::string tail;            ///< the last bytes: all of them, or 256 KiB at least
    std::deque<Prefix> earlier;  ///< up to 1,024 ends of batches, at least 64 KiB apart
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
    LineReader(Descriptor file, Wanted wanted);
    /// For a file of a log. It begins at the start, has a descriptor of its own, and decompresses an archive.
    [[nodiscard]] static Result<LineReader> of_log(int file, Wanted wanted);
    /// A plain file counts as ending here.
    void limit_to(std::uint64_t bytes) { limit_ = bytes; }

    /// Reads past all of `file` that is in the ledger. @return whether those bytes are the same.
    [[nodiscard]] Result<bool> pass_counted(const FileEntry& file);
    /// Read on until the position has so many lines, or bytes. @return false if there are fewer.
    [[nodiscard]] Result<bool> pass_lines(std::uint64_t lines);
    [[nodiscard]] Result<bool> pass_bytes(std::uint64_t bytes);
    /// Reads both texts for as long as they are the same. rest() is then empty only for one that has ended.
    [[nodiscard]] Result<void> pass_common(LineReader& other);

    /// Reads what is there, up to a megabyte.
    /// @param wait  for a stream that has nothing   @return whether a stream has given more
    [[nodiscard]] Result<bool> fill(std::chrono::milliseconds wait = {});
    /// The same for a log, without the zeros of a hole or of a mapped file. It passes those that have text after them,
    /// and stops before the others. @param text_bytes  where the file's text ended before this call
    /// @return whether it has read only half a line, which zeros have cut off for good
    [[nodiscard]] Result<bool> fill_without_zeros(std::uint64_t text_bytes);
    /// The whole lines that fill() has read. They are synced first, so that no power cut takes them from their file.
    [[nodiscard]] Result<ReadLines> take(std::size_t piece_bytes);
    /// What is left after take(), as one message.
    [[nodiscard]] Result<ReadLines> take_rest(std::size_t piece_bytes);

    [[nodiscard]] const Prefix& position() const { return position_; }
    /// The hash of all that was read, and then of `more`.
    [[nodiscard]] std::uint64_t hash_with(std::string_view more) const;
    [[nodiscard]] const Fingerprint& fingerprint() const { return fingerprint_; }
    [[nodiscard]] const RecentText& recent() const { return recent_; }
    /// What fill() has read after the position.
    [[nodiscard]] std::string_view rest() const { return text_; }
    /// The last fill() has reached the end of the text, or the stream is closed.
    [[nodiscard]] bool at_end() const { return at_end_; }
    /// The bytes before the position are gone, or are others now. Nothing more is read.
    [[nodiscard]] bool changed() const { return changed_; }
    /// At its end: it is an archive whose last part is missing.
    [[nodiscard]] bool is_partial_archive() const { return archive_ && !archive_->is_complete(); }
    [[nodiscard]] bool is_archive() const { return archive_ != nullptr; }
    [[nodiscard]] const std::string& name() const { return wanted_.name; }
    void rename(std::string name) { wanted_.name = std::move(name); }

private:
    using Hash = std::unique_ptr<XXH3_state_s, void (*)(XXH3_state_s*)>;

    [[nodiscard]] Result<bool> fill_from_file();
    [[nodiscard]] Result<bool> fill_from_stream(std::chrono::milliseconds wait);
    [[nodiscard]] Result<bool> need(std::size_t bytes);
    [[nodiscard]] Result<bool> pass(const Prefix& prefix);
    [[nodiscard]] Result<bool> pass_begun(const SavedBatch& batch, std::uint64_t messages);
    [[nodiscard]] Result<ReadLines> give(ReadLines lines, std::size_t bytes, std::uint64_t whole_lines);
    void consume(std::size_t bytes, std::uint64_t lines);

    Descriptor file_;
    Wanted wanted_;
    bool is_file_ = false;
    bool is_log_ = false;
    std::unique_ptr<Decompressor> archive_;
    std::uint64_t origin_ = 0;
    std::uint64_t limit_ = UINT64_MAX;
    std::unique_ptr<char[]> buffer_;
    std::string_view text_;         ///< the part of the buffer that follows the position
    std::size_t hidden_bytes_ = 0;  ///< follow `text_` in the buffer, and begin with zeros
    RecentText recent_;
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

/// The size of a plain file without the zeros at its end. @param bytes  its size with them
[[nodiscard]] Result<std::uint64_t> bytes_before_zeros(int file, std::uint64_t bytes, std::string_view name);

/// Prints one line on standard error.
void tell_sender(const std::string& text);

}  // namespace anel::command
