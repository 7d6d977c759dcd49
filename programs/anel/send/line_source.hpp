// The input interface for `anel send --resume` and `--follow`.
#pragma once

#include <chrono>
#include <format>
#include <memory>

#include "common/base/try.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/send/line_reader.hpp"
#include "programs/anel/send/options.hpp"

namespace anel::command {

/// The source maintains the file entries in the state. The sender maintains the batches and saves the state.
/// All functions can fail with `io_failed` if the input cannot be read or sent completely, or with `malformed` if an
/// archive is corrupt or truncated.
class LineSource {
public:
    LineSource() = default;
    LineSource(const LineSource&) = delete;
    LineSource& operator=(const LineSource&) = delete;
    virtual ~LineSource() = default;

    /// Advances to the first message that is not in the ledger. The caller must first update the state with
    /// SendState::settle() and drop_batches(). Fails with `bad_configuration` if the input differs from the data that
    /// was sent before.
    virtual Result<void> catch_up() = 0;
    /// Returns the next batch, waiting at most `wait`. The batch may be empty.
    /// Also fails with `bad_configuration` if the input of `--resume` was changed while it was being read.
    virtual Result<ReadLines> next(std::size_t piece_bytes, std::chrono::milliseconds wait) = 0;
    /// Returns a reader at the start of a file that may have the lines of this entry, the likeliest first. The pointer is
    /// null if that file cannot be read, and there is none once all attempts are used up.
    virtual std::optional<std::shared_ptr<LineReader>> reread(std::uint64_t key, std::size_t attempt) = 0;
    /// Called instead of next() while the ring is not accepting messages.
    virtual void keep_up() {}
    /// Tells an unbounded source to stop once it has delivered its current contents.
    virtual void stop() {}
    /// Returns true when the source is exhausted, or an error if it ended with unsent data.
    virtual Result<bool> has_ended() const { return false; }
    /// Returns whether the last message was an unterminated line, which line counts do not include.
    [[nodiscard]] virtual bool has_given_unterminated_line() const { return false; }
    /// Returns the number of possible losses reported so far.
    [[nodiscard]] virtual std::uint64_t possible_losses() const { return 0; }
};

/// Opens the input for `--resume`, which is a file or standard input. The state must outlive the source.
/// Fails with `bad_configuration` if the input cannot be opened, or like LineReader::of_input().
Result<std::unique_ptr<LineSource>> open_one_source(const SendOptions& options, SendState& state);

/// Builds the error for a sender that cannot determine where to resume.
/// @param ways  describes the `--restart-at` values that may help
[[nodiscard]] inline std::unexpected<Error> refuse_to_guess(const std::string& why, const std::string& best,
                                                            const std::string& ways) {
    return failure(
        ErrorCode::bad_configuration, why,
        Hint::on_own_line(best + (best.empty() ? "Run" : ". Or run") +
                          " this command once with one of these options, and omit it in later runs: " + ways));
}

/// Records that the file has been sent up to `position`.
inline void count_up_to(const Prefix& position, FileEntry& file) {
    file.counted = position;
    if (file.first_batch.bytes == 0) file.first_batch = position;
    file.begun = {};
    file.begun_messages = 0;
}

/// Skips the lines before the one given with `--restart-at N`.
/// Fails with `bad_configuration` if the input has too few lines, or like LineReader::pass_lines().
inline Result<void> skip_named_lines(LineReader& reader, SendState& state, std::uint64_t key) {
    if (!ANEL_TRY(reader.pass_lines(state.skip_lines))) {
        return refuse_to_guess(std::format("--restart-at {} was given, but {} has only {}", state.skip_lines + 1,
                                           reader.name(), plural(reader.position().lines, "line")),
                               "", "--restart-at N resumes at line N");
    }
    state.skip_lines = 0;
    count_up_to(reader.position(), state.files.change(key));
    return {};
}

}  // namespace anel::command
