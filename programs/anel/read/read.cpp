// `anel read` and `anel watch`: select messages from a folder or from the feeds of nodes, and pass them to a Sink.
#include <algorithm>
#include <csignal>
#include <deque>
#include <format>
#include <print>

#include "common/base/print_error.hpp"
#include "common/os/clock.hpp"
#include "common/text/escape.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/read/field_counter.hpp"
#include "programs/anel/read/options.hpp"
#include "programs/anel/read/printer.hpp"
#include "programs/anel/read/saved_position.hpp"
#include "programs/anel/read/sink.hpp"
#include "programs/anel/read/start.hpp"
#include "programs/anel/read/stopping.hpp"
#include "programs/anel/support/chosen_source.hpp"
#include "programs/anel/support/filter_flags.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "programs/shared/cli/shell_command.hpp"
#include "store/search/no_match.hpp"

namespace anel::command {
namespace {

// `--exec`: gathers rows into batches, and runs a command for each. Exit status 0 acknowledges the batch.

class Forwarder final : public Sink {
public:
    /// @param position  must outlive this object
    Forwarder(ForwardOptions options, MatchRows format, SavedPosition& position, NamedReader::Warn warn)
        : options_{std::move(options)}, format_{std::move(format)}, position_{position}, warn_{std::move(warn)} {}

    ReadResult<void> add(const Match& match) override;
    ReadResult<void> flush(const Cursor& examined, Flush what) override;
    [[nodiscard]] std::chrono::milliseconds max_wait() const override;
    ReadResult<void> finish(const Cursor& examined, Sequence /*last*/) override {
        return flush(examined, Flush::everything);
    }

private:
    static constexpr std::uint64_t failures_to_narrow = 4;
    struct Row {
        Cursor after;
        std::size_t bytes = 0;
    };
    struct Batch {
        Instant begun;
        std::uint64_t failures = 0;  ///< includes failures from before the batch was split
        std::vector<Row> rows{};
        std::string text{};
    };

    [[nodiscard]] bool has_capacity(const Batch& batch, std::size_t bytes) const {
        return batch.failures == 0 && batch.rows.size() < options_.messages_max &&
               batch.text.size() + bytes <= options_.bytes_max;
    }

    // The following functions operate on the oldest batch, which must exist.
    /// Runs the command until it accepts the batch, or a part that narrow() has split off.
    ReadResult<void> deliver();
    /// Runs the command once. Returns why the batch was not delivered, or an empty string.
    [[nodiscard]] std::string run_command();
    /// Splits a repeatedly failing batch in half to isolate a message that the command rejects. Returns whether it was
    /// split.
    bool narrow();
    /// Returns a hint for the operator about a failed batch.
    [[nodiscard]] std::string advice() const;

    ForwardOptions options_;
    MatchRows format_;
    SavedPosition& position_;
    NamedReader::Warn warn_;
    std::string row_;
    std::deque<Batch> batches_;
};

using std::chrono::milliseconds;

/// The delay before `anel watch` runs a failed command again.
constexpr milliseconds backoff_min{100};
constexpr milliseconds backoff_max{30'000};

ReadResult<void> Forwarder::add(const Match& match) {
    const Cursor after = match.cursor();
    if (std::ranges::count(options_.skipped, Cursor{{}, after.sequence, after.hash}) > 0) {
        warn_(std::format("skipping sequence {} because of --skip", after.sequence.value));
        return {};
    }
    row_.clear();
    ANEL_TRY(format_.append(row_, match));
    if (batches_.empty() || !has_capacity(batches_.back(), row_.size())) batches_.push_back({steady_now()});
    batches_.back().text.append(row_);
    batches_.back().rows.push_back({after, row_.size()});
    return {};
}

milliseconds Forwarder::max_wait() const {
    if (batches_.empty()) return milliseconds::max();
    const auto& batch = batches_.front();
    if (batches_.size() > 1 || !has_capacity(batch, 1)) return {};
    const auto left = batch.begun + milliseconds{options_.delay_ms} - steady_now();
    return std::max(milliseconds{0}, std::chrono::ceil<milliseconds>(left));
}

ReadResult<void> Forwarder::flush(const Cursor& examined, Flush what) {
    while (!batches_.empty()) {
        if (what == Flush::what_is_due && max_wait() > milliseconds{0}) return {};
        if (must_stop()) return stopped();
        ANEL_TRY(deliver());
        const Cursor delivered = batches_.front().rows.back().after;
        batches_.pop_front();
        // The next command may be slow, or keep failing for hours.
        ANEL_TRY(position_.save_now(delivered));
    }
    return position_.advance(examined);
}

ReadResult<void> Forwarder::deliver() {
    for (auto backoff = backoff_min;;) {
        const auto why = run_command();
        if (why.empty()) return {};
        if (must_stop()) return read_failure(ReadFault::unreadable, why);
        if (!options_.retries) return read_failure(ReadFault::unreadable, why + ". " + advice());
        if (narrow()) {
            warn_(why + "; retrying the batch in two halves");
            sleep_for(backoff_min);
        } else {
            const bool is_isolated = batches_.front().failures >= failures_to_narrow;
            warn_(std::format("{}; retrying in {} ms{}", why, backoff.count(), is_isolated ? ". " + advice() : ""));
            sleep_for(std::exchange(backoff, std::min(2 * backoff, backoff_max)));
        }
        if (must_stop()) return read_failure(ReadFault::unreadable, why);
    }
}

std::string Forwarder::run_command() {
    auto& batch = batches_.front();
    const Sequence first = batch.rows.front().after.sequence;
    const Sequence last = batch.rows.back().after.sequence;
    const auto variables = std::format("export ANEL_BATCH_FIRST={} ANEL_BATCH_LAST={} ANEL_BATCH_COUNT={}; ",
                                       first.value, last.value, batch.rows.size());
    const auto done = run_shell_command(variables + options_.command, batch.text);
    if (done) return {};
    ++batch.failures;
    return std::format("{} not delivered: {}", sequences_text(first, last), done.error().message());
}

bool Forwarder::narrow() {
    auto& batch = batches_.front();
    if (batch.failures < failures_to_narrow || batch.rows.size() == 1) return false;
    const auto middle = batch.rows.begin() + std::ssize(batch.rows) / 2;
    Batch half{batch.begun, batch.failures, {batch.rows.begin(), middle}};
    for (const auto& row : half.rows) half.text.append(batch.text, half.text.size(), row.bytes);
    batch.rows.erase(batch.rows.begin(), middle);
    batch.text.erase(0, half.text.size());
    batches_.push_front(std::move(half));
    return true;
}

std::string Forwarder::advice() const {
    const auto& rows = batches_.front().rows;
    if (rows.size() > 1)
        return "To retry automatically and isolate any message that keeps failing, use anel watch --until-end";
    return "If the receiver is up and refuses only this message, add --skip " +
           message_key(rows.front().after.sequence, rows.front().after.hash);
}

using namespace std::chrono_literals;

/// Returns the highest sequence that must exist for the selection to be valid.
Sequence needed_sequence(const Selection& selection) {
    if (const auto* cursor = std::get_if<Cursor>(&selection.start)) return cursor->sequence;
    const auto* first = std::get_if<Sequence>(&selection.start);
    return selection.last.value_or(Sequence{first != nullptr ? first->value - 1 : 0});
}

/// Gives a replica, which can lag slightly behind the acks, a few seconds to get the message `needed`.
ReadResult<Bounds> await_bounds_with(MessageSource& source, Sequence needed) {
    for (const auto until = steady_now() + 3s;; sleep_for(20ms)) {
        const auto bounds = ANEL_TRY(await_bounds(source));
        if (!bounds.is_replica || bounds.end >= needed || steady_now() >= until) return bounds;
    }
}

int print_position(const ReadOptions& options) {
    Tailer tailer{*options.source, {.start = Selection::End{}}};
    if (const auto started = await([&](auto wait) { return tailer.start(wait); }); !started)
        return report_read_error(options, started.error(), false);
    const auto& bounds = tailer.bounds();
    const auto cursor = to_text(tailer.cursor());
    if (options.format == RowFormat::json || options.format == RowFormat::parsed_json) {
        print_json_line(
            {{"oldest_sequence", bounds.oldest.value}, {"last_sequence", bounds.end.value}, {"cursor", cursor}});
    } else {
        std::print("{} {} {}\n", bounds.oldest.value, bounds.end.value, cursor);
    }
    if (options.folder) print_notice(options.command, *options.folder);
    return exit_success;
}

class Reading {
public:
    explicit Reading(ReadOptions& options) : options_{options} {
        if (options.selection.follow) options.source->await_outages(warner());
    }

    int run() {
        auto read = read_all();
        progress_.clear();
        if (auto closed = position_.close(); !closed && (read || is_stop(read.error()))) read = std::move(closed);
        if (!read && !is_stop(read.error())) return report_read_error(options_, read.error(), examined_.has_value());
        if (options_.folder) print_notice(options_.command, *options_.folder);
        if (!read && has_lost_reader()) std::raise(SIGPIPE);  // the next write would raise it anyway
        if (!read && !options_.is_open_ended()) return fail(options_.command, stopped_text, exit_incomplete);
        return options_.only_counts && examined_ && quota_.messages() == 0 ? exit_incomplete : exit_code_;
    }

private:
    [[nodiscard]] std::unique_ptr<Sink> make_sink() {
        if (options_.only_counts) return std::make_unique<Counter>(quota_, position_);
        if (options_.counts_values)
            return std::make_unique<FieldCounter>(options_.fields.front(), options_.zone, options_.format, position_);
        MatchRows format{options_, source_.filter()};
        if (options_.forwards())
            return std::make_unique<Forwarder>(options_.forward, std::move(format), position_, warner());
        return std::make_unique<Printer>(std::move(format), options_.context, position_);
    }

    void warn(const std::string& text) {
        progress_.clear();
        print_error("anel {}: {}\n", options_.command, text);
    }
    [[nodiscard]] NamedReader::Warn warner() { return std::bind_front(&Reading::warn, this); }
    void warn_of_pieces() {
        const Sequence piece = source_.passed_piece();
        if (piece.value != 0 && !std::exchange(has_warned_of_pieces_, true)) warn(passed_piece_text(piece));
    }
    /// Reports an error after which reading goes on.
    void complain(const std::string& text) {
        progress_.clear();
        exit_code_ = fail(options_.command, text, exit_incomplete);
    }

    ReadResult<void> read_all() {
        auto& selection = options_.selection;
        const Sequence needed = needed_sequence(selection);
        const auto format = ANEL_TRY(await_bounds_with(source_, needed)).format;
        if (options_.filter.names_clients() && !is_jsonl(format)) {
            return read_failure(ReadFault::malformed,
                                "--client: this output uses the classic format, which does not record client ids; "
                                "filtering by client requires jsonl");
        }
        ANEL_TRY(check_recorded(options_.fields, format));
        ANEL_TRY(check_recorded(options_.filter.fields(), format));
        ANEL_TRY(position_.resume(selection));
        const bool is_cut_off = ANEL_TRY(choose_start(options_, source_));
        Tailer tailer{source_, selection};
        ANEL_TRY(begin(tailer));
        const Bounds bounds = tailer.bounds();
        const Sequence start = examined_->sequence;
        if (is_cut_off && selection.follow) report_removed(bounds.oldest);
        auto scanned = count_without_reading(bounds) ? ReadResult<void>{} : scan(tailer);
        if (!scanned && !(is_stop(scanned.error()) && selection.follow)) return scanned;
        progress_.clear();
        warn_of_pieces();
        const bool awaits_context = selection.follow && quota_.is_used_up();
        ANEL_TRY(sink_->finish(*examined_, awaits_context ? Sequence{UINT64_MAX} : bounds.end));
        if (is_cut_off && !selection.follow) report_removed(bounds.oldest);
        if (!selection.follow && !quota_.is_used_up() && needed > bounds.end) complain(out_of_range_text(bounds));
        // A run that has found nothing new since the last one is no surprise.
        if (!selection.follow && quota_.messages() == 0 && !quota_.is_used_up() && examined_->sequence > start)
            explain_empty_answer({bounds.oldest, examined_->sequence});
        return scanned;
    }

    void explain_empty_answer(SequenceRange kept) {
        if (const auto why = why_no_match(options_.filter, kept, *options_.source); !why.empty()) warn(why);
    }

    ReadResult<void> begin(Tailer& tailer) {
        ANEL_TRY(await([&](auto wait) { return tailer.start(wait); }));
        const auto& start = tailer.cursor();
        const auto& bounds = tailer.bounds();
        source_.search_up_to(options_.selection.last.value_or(bounds.last), bounds, FilteredSource::Pass::final);
        ANEL_TRY(position_.begin(start, bounds));
        examined_ = start;
        if (bounds.unnumbered_bytes > 0 && start.sequence < bounds.oldest) {
            warn(std::format("skipped {} of output: text accepted in a restore or repair has no sequence numbers",
                             plural(bounds.unnumbered_bytes, "byte")));
        }
        if (options_.selection.follow && start.hash != 0 && start.sequence > bounds.end)
            warn(out_of_range_text(bounds));
        return {};
    }

    /// Reports that retention has deleted messages. This is an error if --since asked for those messages. Otherwise, it
    /// is at most a warning.
    void report_removed(Sequence oldest) {
        const auto text = std::format("the log starts at sequence {}; older messages were removed", oldest.value);
        if (options_.selection.search.since != 0) complain("--since: " + text);
        else if ((!source_.filter().passes_all() || options_.counts_values) && isatty(STDERR_FILENO) == 1) warn(text);
    }

    /// Lets the source count a whole range of sequences. Returns false if it cannot, in which case a scan also finds
    /// out why.
    bool count_without_reading(const Bounds& bounds) {
        const auto& selection = options_.selection;
        const bool takes_all = source_.filter().passes_all() && !options_.messages_max && !options_.rounds_max;
        if (!options_.only_counts || !takes_all || selection.follow ||
            (options_.saves_position() && !options_.only_counts_backlog()))
            return false;
        auto search = selection.search;
        search.counted = {examined_->sequence.next(), std::min(bounds.last, selection.last.value_or(bounds.last))};
        const auto found = await_bounds(source_, search);
        if (!found || !found->count || found->ledger != bounds.ledger) return false;
        quota_.take(*found->count);
        return true;
    }

    ReadResult<void> scan(Tailer& tailer) {
        const auto& selection = options_.selection;
        const std::uint64_t begin = examined_->sequence.value;
        const bool shows_progress =
            !selection.follow && (options_.only_counts || options_.counts_values || isatty(STDOUT_FILENO) == 0);
        bool is_moved = false;
        bool was_over = false;
        while (!tailer.is_done() && !quota_.is_used_up()) {
            // Once the --until time has passed, no new round can match. Allow one extra second in case the ring's clock
            // is behind ours.
            const bool is_over = selection.search.is_late(moment_now().wall_us - WallTime{1'000'000});
            const Sequence reached = examined_->sequence;
            auto taken = take_next(tailer);
            if (options_.forwards()) progress_.clear();  // the command may print
            // The messages that precede an error are still delivered.
            ANEL_TRY(sink_->flush(*examined_, taken ? Sink::Flush::what_is_due : Sink::Flush::everything));
            warn_of_pieces();
            ANEL_TRY(std::move(taken));
            if (shows_progress)
                progress_.show("reading", examined_->sequence.value - begin, tailer.bounds().last.value - begin);
            if (!tailer.has_caught_up()) continue;
            // More messages may have arrived while we were blocked writing our output, or just before the folder was
            // marked as moved. In both cases, read once more before stopping.
            if (is_over && std::exchange(was_over, true)) break;
            const bool is_idle = selection.follow && options_.folder && examined_->sequence == reached;
            if (is_idle && std::exchange(is_moved, DataFolder::was_moved(*options_.folder))) {
                exit_code_ = exit_incomplete;
                break;
            }
        }
        return {};
    }

    /// Reads one batch, and adds its matches to the sink, up to the quota.
    ReadResult<void> take_next(Tailer& tailer) {
        if (must_stop()) return stopped();
        const Sequence reached = tailer.cursor().sequence;
        auto read = tailer.next(std::min(read_slice, sink_->max_wait()));
        if (!read && skip_accepted_loss(options_, read.error(), tailer)) {
            complain(read.error().text);
            read = std::span<const RoundText>{};
        }
        const auto rounds = ANEL_TRY(std::move(read));
        // If a search skips ahead without a match, the last round has no more matches either.
        if (rounds.empty() && tailer.cursor().sequence > reached) quota_.close_round();
        for (const auto& round : rounds) {
            quota_.enter(round.round);
            if (!quota_.is_used_up()) ANEL_TRY(take(round, tailer.cursor().ledger));
            if (examined_->sequence < round.last()) return {};
        }
        if (!rounds.empty() || !quota_.is_used_up()) examined_ = tailer.cursor();
        // Only a feed can split a round across batches.
        if (tailer.has_caught_up() || options_.folder) quota_.close_round();
        return {};
    }

    ReadResult<void> take(const RoundText& round, LedgerId ledger) {
        if (source_.has_only_matches()) {
            if (const auto part = round.front(quota_.messages_left()); ANEL_TRY(sink_->add_whole(part))) {
                quota_.take(part.count);
                examined_ = {ledger, part.last(), part.hash};
                return {};
            }
        }
        // A node does not filter a round that it cannot parse, so deliver nothing of it.
        if (source_.is_exact()) ANEL_TRY(for_each_message(round, [](const ParsedMessage&) {}));
        MessageParser parser{round};
        while (const auto* message = parser.next()) {
            if (!source_.passes(*message)) continue;
            const Match match{round, *message, ledger};
            ANEL_TRY(sink_->add(match));
            examined_ = match.cursor();
            quota_.take(1);
            if (quota_.messages_left() == 0) return {};
        }
        if (!parser.is_whole()) return std::unexpected{not_messages(round)};
        examined_ = {ledger, round.last(), round.hash};
        return {};
    }

    ReadOptions& options_;
    ProgressLine progress_{options_.command};
    FilteredSource source_{*options_.source, options_.filter, std::move(options_.searcher)};
    SavedPosition position_{options_, warner()};
    Quota quota_{options_.messages_max, options_.rounds_max};
    std::unique_ptr<Sink> sink_ = make_sink();
    std::optional<Cursor> examined_;  ///< the sink has all matches up to here; unset until reading begins
    int exit_code_ = exit_success;
    bool has_warned_of_pieces_ = false;
};

}  // namespace

int read_messages(ReadOptions options) {
    catch_signals();
    if (options.forwards()) catch_hangup();  // the command runs in its own session, so it does not receive SIGHUP
    return options.position ? print_position(options) : Reading{options}.run();
}

// Reports why a read failed, and how to continue.

int report_read_error(const ReadOptions& options, const ReadError& error, bool has_begun) {
    const auto forget =
        options.cursor_file ? std::format("remove {} and ", shell_word(options.cursor_file->name())) : "";
    // A sequence would move a name back in each run, unless a cursor file overrides it.
    const auto* use = options.reader.empty() || options.cursor_file ? "use" : "run the command once with";
    auto text = error.text;
    if (error.resume.value != 0) {
        text += std::format(". To continue past this point, {}{} --sequence {}..{}", forget, use, error.resume.value,
                            options.has_other_start ? " in place of its start" : "");
    } else if (error.fault == ReadFault::other_ledger || error.fault == ReadFault::other_history) {
        text += std::format(". To continue, {}choose a position with --sequence{}", forget,
                            options.reader.empty() ? " or --since" : "");
    }
    if (error.fault == ReadFault::no_ledger && has_begun) return fail(options.command, text, exit_incomplete);
    return fail(options.command, text, error.fault == ReadFault::malformed ? exit_usage : read_exit_code(error));
}

}  // namespace anel::command
