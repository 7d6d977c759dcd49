// Reads the input of `anel send --resume`, which must start with the same bytes on every run.
#include <format>
#include <utility>

#include "common/text/plural.hpp"
#include "programs/anel/send/line_source.hpp"

namespace anel::command {
namespace {

Result<LineReader> open_reader(const SendOptions& options) {
    const bool named = !options.file.empty();
    const auto name = named ? options.file : "standard input";
    auto file = named ? File::open_input(name) : File::standard_input();
    if (!file)
        return failure(ErrorCode::bad_configuration,
                       std::format("{}: cannot be read: {}", name, reason_of(file.error())));
    return LineReader::of_input(std::move(*file), {name, options.separator(), options.timeout_s});
}

class OneSource final : public LineSource {
public:
    OneSource(LineReader reader, const SendOptions& options, SendState& state)
        : shared_{std::make_shared<LineReader>(std::move(reader))},
          options_{options},
          is_finished_{options.finished},
          state_{state} {}

    Result<void> catch_up() override {
        // The state has a single file entry. Its key is 0, which matches the default value of SavedBatch::file.
        has_caught_up_ = true;
        if (!was_reread_ && !ANEL_TRY(reader_.pass_counted(state_.files.change(0))))
            return differs(state_.durable_lines(0));
        return skip_named_lines(reader_, state_, 0);
    }

    /// A pipe can be read only once, so the lost lines are taken on the way to the new ones.
    std::optional<std::shared_ptr<LineReader>> reread(std::uint64_t, std::size_t attempt) override {
        std::error_code ignored;
        if (attempt > 0) return std::nullopt;
        if (!std::filesystem::is_regular_file(options_.file, ignored))
            return has_caught_up_ || std::exchange(was_reread_, true) ? nullptr : shared_;
        auto reader = open_reader(options_);
        return reader ? std::make_shared<LineReader>(std::move(*reader)) : nullptr;
    }

    Result<ReadLines> next(std::size_t piece_bytes, std::chrono::milliseconds wait) override {
        // Deliver any lines that catch_up() buffered before waiting for more input.
        auto lines = ANEL_TRY(reader_.take(piece_bytes));
        if (!lines.messages.empty()) return lines;
        ANEL_TRY(reader_.fill(wait));
        if (reader_.changed()) return differs(reader_.position().lines);
        lines = ANEL_TRY(reader_.take(piece_bytes));
        if (!lines.messages.empty() || !reader_.at_end()) return lines;
        if (is_finished_ && !reader_.rest().empty() && !reader_.is_partial_archive())
            return reader_.take_rest(piece_bytes);
        has_ended_ = true;
        return lines;
    }

    Result<bool> has_ended() const override {
        if (has_ended_ && reader_.is_partial_archive()) return truncated_archive(reader_.name());
        if (!has_ended_ || reader_.rest().empty()) return has_ended_;
        return failure(ErrorCode::io_failed,
                       std::format("{}: line {} is incomplete and was not sent. Run the command again when the line is "
                                   "complete, or add --finished if the input will not grow",
                                   reader_.name(), reader_.position().lines + 1));
    }

    [[nodiscard]] bool has_given_unterminated_line() const override {
        return has_ended_ && reader_.rest().empty() && reader_.is_inside_line();
    }

private:
    [[nodiscard]] std::unexpected<Error> differs(std::uint64_t lines) const {
        return refuse_to_guess(std::format("{} does not begin with the data that was read before ({} stored). The "
                                           "input has changed since the last run",
                                           reader_.name(), plural(lines, "line")),
                               "provide the same input again, from its first line",
                               std::format("--restart-at 1 treats the input as new and sends all of it; --restart-at "
                                           "{} skips as many lines as were sent; any other number resumes at that line",
                                           lines + 1));
    }

    std::shared_ptr<LineReader> shared_;
    LineReader& reader_ = *shared_;
    const SendOptions& options_;
    bool has_caught_up_ = false;
    bool was_reread_ = false;  ///< `reader_` has passed all lines that were sent
    bool is_finished_;
    SendState& state_;
    bool has_ended_ = false;
};

}  // namespace

Result<std::unique_ptr<LineSource>> open_one_source(const SendOptions& options, SendState& state) {
    return std::make_unique<OneSource>(ANEL_TRY(open_reader(options)), options, state);
}

}  // namespace anel::command
