// Where the lines of `anel send --resume` and `--follow` come from.
#pragma once

#include <fmt/format.h>

#include <chrono>
#include <memory>

#include "common/plural.hpp"
#include "common/try.hpp"
#include "ring/tools/send/line_reader.hpp"
#include "ring/tools/send/options.hpp"

namespace anel::command {

/// A source keeps the files of the state up to date. The sender keeps the batches, and saves the state.
class LineSource {
public:
    LineSource() = default;
    LineSource(const LineSource&) = delete;
    LineSource& operator=(const LineSource&) = delete;
    virtual ~LineSource() = default;

    /// Reads up to the first message that is not in the ledger. The state has the ledger's count, and no batches.
    /// `bad_configuration`: this is not the source that was counted.
    [[nodiscard]] virtual Result<void> catch_up() = 0;
    /// The next batch; one without messages if none has come within `wait`, or sooner.
    [[nodiscard]] virtual Result<ReadLines> next(std::size_t piece_bytes, std::chrono::milliseconds wait) = 0;
    /// Called in place of next() while the ring takes nothing.
    virtual void keep_up() {}
    /// A source that has no end of its own is to end where it ends now.
    virtual void stop() {}
    /// Nothing more will come. An error says what is left behind.
    [[nodiscard]] virtual Result<bool> has_ended() const { return false; }
    /// Whether its last message was a line without a separator, which positions do not count.
    [[nodiscard]] virtual bool has_given_unterminated_line() const { return false; }
    /// How many possible losses it has reported.
    [[nodiscard]] virtual std::uint64_t possible_losses() const { return 0; }
};

/// For `--resume`: a file, or standard input. The state must outlive the source.
[[nodiscard]] Result<std::unique_ptr<LineSource>> open_one_source(const SendOptions& options, SendState& state);

/// A refusal to go on, in two lines: why, and what to do.
/// @param ways  the values of `--restart-at` that may help, and what each does
[[nodiscard]] inline tl::unexpected<Error> refuse_to_guess(const std::string& why, const std::string& best,
                                                           const std::string& ways) {
    return failure(ErrorCode::bad_configuration,
                   why + "\nwhat to do: " + best + (best.empty() ? "Run" : ". Or run") +
                       " this command once with one more option, and then again without it: " + ways);
}

/// Takes the position of a reader that has caught up as what is counted of its file.
inline void count_up_to(const Prefix& position, FileEntry& file) {
    file.counted = position;
    if (file.first_batch.bytes == 0) file.first_batch = position;
    file.begun = {};
    file.begun_messages = 0;
}

/// Leaves out the lines that `--restart-at N` has named.
[[nodiscard]] inline Result<void> skip_named_lines(LineReader& reader, SendState& state, std::uint64_t key) {
    if (!ANEL_TRY(reader.pass_lines(state.skip_lines))) {
        return refuse_to_guess(fmt::format("--restart-at {} was given, but {} has only {}", state.skip_lines + 1,
                                           reader.name(), plural(reader.position().lines, "line")),
                               "", "--restart-at N goes on at line N");
    }
    state.skip_lines = 0;
    count_up_to(reader.position(), state.files.change(key));
    return {};
}

}  // namespace anel::command
