// Cuts a file or a stream into messages, and keeps a hash of all that it has given out.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/descriptor.hpp"
#include "ring/command/send/state.hpp"

struct XXH3_state_s;

namespace anel::command {

/// Messages of one portion. They are valid until their reader reads again.
struct ReadLines {
    SavedBatch batch{};
    std::vector<std::string_view> messages{};
};

/// A line is a message, also an empty one. A line that is longer than a message may be is cut into several.
class LineReader {
public:
    struct Wanted {
        std::string name;  ///< for people
        char separator = '\n';
        double silence_s = 0;  ///< a stream that is silent for this long, while it repeats old lines, lacks them
    };
    /// It begins where the descriptor stands.
    LineReader(Descriptor file, Wanted wanted);

    /// Reads past the first bytes, which must not have been read yet. @return whether they have that hash.
    [[nodiscard]] Result<bool> pass(const Prefix& prefix);
    /// Reads past all of `file` that the state knows to be in the ledger. @return whether those bytes are the same.
    [[nodiscard]] Result<bool> pass_counted(const SendState& state, const CountedFile& file);
    /// @return false if there are fewer lines.
    [[nodiscard]] Result<bool> pass_lines(std::uint64_t lines);

    /// Reads what is there, up to a megabyte.
    /// @param wait  for a stream that has nothing   @return whether a stream has given more
    [[nodiscard]] Result<bool> fill(std::chrono::milliseconds wait = {});
    /// The whole lines that fill() has read. They are synced first, so that no power cut takes them from their file.
    [[nodiscard]] Result<ReadLines> take(std::size_t piece_bytes);
    /// What is left after take(), as one message.
    [[nodiscard]] Result<ReadLines> take_rest(std::size_t piece_bytes);

    [[nodiscard]] const Prefix& position() const { return position_; }
    [[nodiscard]] std::size_t rest_bytes() const { return text_.size(); }
    /// The last fill() has reached the end of the file, or the stream is closed.
    [[nodiscard]] bool at_end() const { return at_end_; }
    /// The file has become shorter, or the bytes before the position are others now. Nothing more is read.
    [[nodiscard]] bool changed() const { return changed_; }
    /// Looks at the size of a file, without reading it.
    [[nodiscard]] Result<std::uint64_t> size();
    [[nodiscard]] int descriptor() const { return file_.get(); }
    [[nodiscard]] const std::string& name() const { return wanted_.name; }
    void rename(std::string name) { wanted_.name = std::move(name); }

private:
    using Hash = std::unique_ptr<XXH3_state_s, void (*)(XXH3_state_s*)>;

    [[nodiscard]] Result<bool> fill_from_file();
    [[nodiscard]] Result<bool> fill_from_stream(std::chrono::milliseconds wait);
    [[nodiscard]] Result<bool> need(std::size_t bytes);
    [[nodiscard]] Result<bool> pass_begun(const SavedBatch& batch, std::uint64_t messages);
    [[nodiscard]] Result<ReadLines> give(ReadLines lines, std::size_t bytes, std::uint64_t whole_lines);
    void consume(std::size_t bytes, std::uint64_t lines);

    Descriptor file_;
    Wanted wanted_;
    bool is_file_ = false;
    std::uint64_t origin_ = 0;
    std::vector<char> buffer_;
    std::string_view text_;  ///< the part of the buffer that follows the position
    std::string tail_;       ///< the last bytes before the position
    Prefix position_;
    Hash hash_;
    std::uint64_t size_ = 0;       ///< of the file, at the last look
    std::uint64_t synced_ = 0;     ///< its size at the last sync
    std::uint64_t long_line_ = 0;  ///< the last line that was reported as too long
    bool at_end_ = false;
    bool changed_ = false;
};

/// Prints one line on standard error.
void tell_sender(const std::string& text);

}  // namespace anel::command
