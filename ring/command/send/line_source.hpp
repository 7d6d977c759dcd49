// Where the lines of `anel send --resume` and `--follow` come from.
#pragma once

#include <chrono>
#include <memory>

#include "ring/command/send/line_reader.hpp"
#include "ring/command/send/options.hpp"

namespace anel::command {

/// A source keeps the list of files in the state up to date. The sender keeps the portions, and saves the state.
class LineSource {
public:
    LineSource() = default;
    LineSource(const LineSource&) = delete;
    LineSource& operator=(const LineSource&) = delete;
    virtual ~LineSource() = default;

    /// Reads up to the first message that is not in the ledger. The state has been settled by the ledger's count. If this
    /// succeeds, its portions are not needed any more. `bad_configuration`: this is not the source that was counted.
    [[nodiscard]] virtual Result<void> catch_up() = 0;
    /// The next portion; one without messages if none has come within `wait`, or sooner.
    [[nodiscard]] virtual Result<ReadLines> next(std::size_t piece_bytes, std::chrono::milliseconds wait) = 0;
    /// Called in place of next() while the ring takes nothing.
    [[nodiscard]] virtual Result<void> keep_up() { return {}; }
    /// Nothing more will come. An error says what is left behind.
    [[nodiscard]] virtual Result<bool> has_ended() const { return false; }
    /// How many possible losses it has reported.
    [[nodiscard]] virtual std::uint64_t possible_losses() const { return 0; }
};

/// For `--resume`: a file, or standard input. The state must outlive the source.
[[nodiscard]] Result<std::unique_ptr<LineSource>> open_one_source(const SendOptions& options, SendState& state);
/// For `--follow`: a log and its rotated files.
[[nodiscard]] Result<std::unique_ptr<LineSource>> open_follower(const SendOptions& options, SendState& state);

/// A refusal to go on, in two lines: why, and what to do.
/// @param ways  the values of `--restart-at` that may help, and what each does
[[nodiscard]] inline tl::unexpected<Error> refuse_to_guess(const std::string& why, const std::string& best,
                                                           const std::string& ways) {
    return failure(ErrorCode::bad_configuration,
                   why + "\nwhat to do: " + best + (best.empty() ? "Run" : ". Or run") +
                       " this command once with one more option, and then again without it: " + ways);
}

/// Takes the place of a reader that has caught up as what is counted of its file.
inline void count_up_to(const LineReader& reader, CountedFile& file) {
    file.counted = reader.position();
    if (file.head.bytes == 0) file.head = file.counted;
}

/// Leaves out the lines that `--restart-at N` has named.
[[nodiscard]] Result<void> skip_named_lines(LineReader& reader, SendState& state);

}  // namespace anel::command
