// `anel read` and `anel watch`: print messages from a folder or from the feeds of nodes.
#include <fmt/format.h>

#include <csignal>
#include <deque>

#include "common/base/try.hpp"
#include "common/cli/console.hpp"
#include "common/cli/print_json.hpp"
#include "common/os/clock.hpp"
#include "common/reading/named_reader.hpp"
#include "common/text/plural.hpp"
#include "features/command_support/moved_folder.hpp"
#include "features/command_support/progress_line.hpp"
#include "features/reading/commands/read/filtered_source.hpp"
#include "features/reading/commands/read/options.hpp"
#include "features/reading/commands/read/short_rows.hpp"
#include "features/reading/commands/read/standard_output.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;

/// The longest time that we block without checking for a signal or a closed standard output.
constexpr auto read_slice = 200ms;
/// How long to wait for a requested message to appear in a replica, which can lag slightly behind the acks.
constexpr auto replica_timeout = 3s;
/// How often to save the cursor, since saving it after every batch would be slow. After a crash, the messages printed
/// since the last save are printed again.
constexpr auto save_cursor_every = 200ms;
/// The delay before `anel watch` retries a failed --exec command.
constexpr auto command_backoff_min = 100ms;
constexpr std::chrono::milliseconds command_backoff_max = 30s;

class Reading {
public:
    explicit Reading(ReadOptions options)
        : options_{std::move(options)},
          selection_{options_.selection},
          filter_{options_.filter},
          source_{*options_.source, std::move(options_.searcher)} {
        if (!options_.forward.command.empty()) forwarder_.emplace(options_.forward);
        if (options_.is_short) short_rows_.emplace(filter_, options_.context.has_value());
        if (!options_.reader.empty()) named_.emplace(*options_.source, options_.reader);
    }

    int run() {
        catch_signals();
        if (forwarder_) catch_hangup();  // the command runs in its own session, so it does not receive SIGHUP
        auto read = options_.position ? print_position() : read_all();
        progress_.clear();
        if (options_.only_counts && shown_) {
            const bool is_total = read && (is_complete_ || selection_.follow);
            if (is_total) write(fmt::format("{}\n", messages_));
            if (!is_total || is_cut_) shown_ = saved_;
            if (messages_ == 0) exit_code_ = exit_incomplete;
        }
        if (const auto saved = save_cursor().and_then([this] { return flush_commits(); }); read && !saved) read = saved;
        if (!read) return report_read_error(options_, read.error(), shown_.has_value());
        if (!undelivered_.empty()) return fail(options_.command, undelivered_, exit_incomplete);
        if (options_.folder) warn_if_moved(options_.command, *options_.folder);
        if (is_complete_ && !is_cut_) return exit_code_;
        if (has_lost_reader()) std::raise(SIGPIPE);  // the next write would raise it anyway
        if (is_cut_ && !signalled()) return fail(options_.command, "cannot write to standard output", exit_incomplete);
        const bool was_unbounded =
            selection_.follow && !selection_.last && !options_.messages_max && !options_.rounds_max;
        return was_unbounded && !options_.position && !is_cut_
                   ? exit_code_
                   : fail(options_.command, "stopped before the end of the output", exit_incomplete);
    }

private:
    enum class Batches { due, all };
    enum class Losses { reported, ignored };

    [[nodiscard]] bool passes(const ParsedMessage& message) { return source_.is_exact() || filter_.passes(message); }
    [[nodiscard]] bool must_stop() const { return signalled() || is_cut_ || has_lost_reader(); }

    /// Retries until there is a result. `anel watch` also waits for nodes to recover and for a new ring to start.
    /// Returns nullopt if the program must stop.
    template <class Ask>
    auto retry(const Ask& ask) -> std::invoke_result_t<Ask> {
        while (!must_stop()) {
            auto answer = ask();
            if (answer && !*answer) continue;
            const bool may_recover = !answer && (answer.error().fault == ReadFault::unreachable ||
                                                 (answer.error().fault == ReadFault::no_ledger && !shown_));
            if (!may_recover || !selection_.follow || options_.position) return answer;
            // If the ring has not started yet, all of its messages will be new.
            if (answer.error().fault == ReadFault::no_ledger &&
                std::holds_alternative<Selection::End>(selection_.start))
                selection_.start = Sequence{1};
            if (!std::exchange(has_warned_, true)) warn(answer.error().text + "; still trying");
            sleep_for(read_slice / 4);
        }
        return {};
    }
    void warn(const std::string& text) const { fmt::print(stderr, "anel {}: {}\n", options_.command, text); }

    ReadResult<std::optional<Bounds>> find(const Search& search) {
        return retry([&] { return options_.source->find(search, read_slice); });
    }
    /// Returns false if the program must stop.
    ReadResult<bool> start(Tailer& tailer) {
        return retry([&] { return tailer.start(read_slice); });
    }
    void search_up_to(const Tailer& tailer, Sequence last, FilteredSource::Pass pass) {
        source_.search_up_to(std::min({last, tailer.bounds().last, tailer.bounds().end}), pass);
    }
    /// Returns the next rounds, which may be empty, or nullopt if the program must stop.
    ReadResult<std::optional<std::span<const RoundText>>> next(Tailer& tailer) {
        if (forwarder_ && !forwarder_->is_empty() && !must_stop()) {
            if (const auto rounds = tailer.next(std::min(read_slice, forwarder_->time_left(steady_now()))))
                return *rounds;
            // Deliver the messages that precede the error. The tailer then reports the error again.
            if (!ANEL_TRY(deliver(Batches::all))) return std::nullopt;
        }
        return retry([&]() -> ReadResult<std::optional<std::span<const RoundText>>> {
            const auto rounds = ANEL_TRY(tailer.next(read_slice));
            if (!rounds.empty() || tailer.has_caught_up()) has_warned_ = false;
            return rounds;
        });
    }

    /// Like next(), but skips an accepted loss, which would otherwise end every search for as long as its file is kept.
    /// A reader with a cursor must see every message, so it still stops.
    ReadResult<std::optional<std::span<const RoundText>>> next_over_losses(Tailer& tailer, Losses losses) {
        auto rounds = next(tailer);
        const bool has_cursor = options_.cursor_file || named_ || std::holds_alternative<Cursor>(selection_.start);
        if (rounds || !rounds.error().is_accepted_loss || has_cursor || selection_.follow) return rounds;
        if (rounds.error().resume <= tailer.cursor().sequence.next()) return rounds;
        tailer.skip_to(rounds.error().resume);
        progress_.clear();
        if (losses == Losses::reported) exit_code_ = fail(options_.command, rounds.error().text, exit_incomplete);
        return std::span<const RoundText>{};
    }

    ReadResult<void> print_position() {
        Tailer tailer{*options_.source, {.start = Selection::End{}}};
        if (!ANEL_TRY(start(tailer))) return {};
        const auto& bounds = tailer.bounds();
        const auto cursor = to_text(tailer.cursor());
        if (options_.format == RowFormat::json || options_.format == RowFormat::parsed_json) {
            print_json_line(
                {{"oldest_sequence", bounds.oldest.value}, {"last_sequence", bounds.end.value}, {"cursor", cursor}});
        } else {
            fmt::print("{} {} {}\n", bounds.oldest.value, bounds.end.value, cursor);
        }
        is_complete_ = true;
        return {};
    }

    /// Returns the highest sequence that must exist for the selection to be valid.
    [[nodiscard]] Sequence named_sequence() const {
        if (const auto* cursor = std::get_if<Cursor>(&selection_.start)) return cursor->sequence;
        const auto* first = std::get_if<Sequence>(&selection_.start);
        return selection_.last.value_or(Sequence{first != nullptr ? first->value - 1 : 0});
    }

    ReadResult<void> read_all() {
        const Sequence needed = named_sequence();
        auto bounds = ANEL_TRY(find({}));
        for (const auto until = steady_now() + replica_timeout;
             bounds && bounds->is_replica && bounds->end < needed && steady_now() < until;) {
            sleep_for(20ms);
            bounds = ANEL_TRY(find({}));
        }
        if (!bounds) return {};
        if (options_.filter.names_clients() && !is_jsonl(bounds->format)) {
            return read_failure(ReadFault::malformed,
                                "--client: this output uses the classic format, which does not record client ids; "
                                "filtering by client requires jsonl");
        }
        if (named_ && !ANEL_TRY(retry([&] { return named_->fetch(read_slice); }))) return {};
        if (named_) selection_.resume(named_->committed());
        const auto missed = ANEL_TRY(choose_start());
        Tailer tailer{source_, selection_};
        if (!ANEL_TRY(start(tailer))) return {};
        search_up_to(tailer, selection_.last.value_or(tailer.bounds().last), FilteredSource::Pass::final);
        if (named_ && !ANEL_TRY(take_name(tailer.cursor(), tailer.bounds()))) return {};
        shown_ = examined_ = tailer.cursor();
        const auto& found = tailer.bounds();
        if (shown_->sequence > found.end) saved_ = shown_;  // do not save a cursor that is past the end
        ANEL_TRY(save_cursor());
        if (found.unnumbered_bytes > 0 && shown_->sequence < found.oldest) {
            warn(fmt::format("skipped {} of output: text accepted in a restore or repair has no sequence numbers",
                             plural(found.unnumbered_bytes, "byte")));
        }
        if (selection_.follow && shown_->hash != 0 && shown_->sequence > found.end) warn(out_of_range_text(found));
        if (missed && selection_.follow) report_removed(found.oldest);
        ANEL_TRY(print_all(tailer));
        if (missed && !selection_.follow) report_removed(found.oldest);
        if (is_complete_ && !selection_.follow && !has_enough() && needed > found.end) {
            exit_code_ = fail(options_.command, out_of_range_text(found), exit_incomplete);
        }
        return {};
    }

    [[nodiscard]] std::string out_of_range_text(const Bounds& bounds) const {
        return fmt::format("the ledger currently ends at sequence {}{}", bounds.end.value,
                           bounds.is_replica ? "; this is one machine's copy, and others may have more" : "");
    }

    /// Applies `-n`, and moves the start of a time window up to the oldest retained message.
    /// @return whether the results may be incomplete because retention has deleted older messages
    ReadResult<bool> choose_start() {
        if (std::holds_alternative<Cursor>(selection_.start)) return false;
        bool is_cut_off = false;
        if (std::holds_alternative<Selection::Oldest>(selection_.start) && selection_.search.offset == 0) {
            const auto bounds = ANEL_TRY(find(selection_.search));
            is_cut_off = bounds && bounds->first < bounds->oldest &&
                         (bounds->oldest <= bounds->last || selection_.search.until == 0);
            if (is_cut_off && selection_.search.since != 0) selection_.start = bounds->oldest;
        }
        const bool has_all = options_.last_messages && ANEL_TRY(seek_to_last(*options_.last_messages));
        return is_cut_off && !has_all;
    }

    /// Reports that retention has deleted messages. This is an error if --since asked for those messages. Otherwise, it
    /// is at most a warning.
    void report_removed(Sequence oldest) {
        progress_.clear();
        const auto text = fmt::format("the log starts at sequence {}; older messages were removed", oldest.value);
        if (selection_.search.since != 0) exit_code_ = fail(options_.command, "--since: " + text, exit_incomplete);
        else if (!filter_.passes_all() && isatty(STDERR_FILENO) == 1) warn(text);
    }

    /// Moves the start of the selection so that only the last `count` messages are shown. With a filter, reads
    /// increasingly large ranges from the end until it has enough matches. Returns whether it found that many.
    ReadResult<bool> seek_to_last(std::uint64_t count) {
        const auto bounds = ANEL_TRY(find(selection_.search));
        if (!bounds) return false;
        // Ignore messages that arrive from now on, so that we do not print more than `count`.
        if (!selection_.follow) selection_.last = std::min(bounds->last, selection_.last.value_or(bounds->last));
        const auto* named = std::get_if<Sequence>(&selection_.start);
        const auto& search = selection_.search;
        const bool is_removed = search.until != 0 && bounds->last < bounds->oldest;
        const bool has_limit = named != nullptr || search.since != 0 || search.offset != 0 || is_removed;
        const Sequence lowest = has_limit ? std::max(bounds->first, named ? *named : Sequence{}) : bounds->oldest;
        const bool all_pass = filter_.passes_all() && search == Search{};
        Sequence begin = std::max(lowest, std::min(bounds->last, selection_.last.value_or(bounds->last)).next());
        Tailer tailer{source_, {.start = begin, .search = search, .last = Sequence{begin.value - 1}}};
        for (std::uint64_t range = count; count > 0 && begin > lowest; range *= 2) {
            range = std::min(range, begin.value - lowest.value);
            const Sequence first{begin.value - range};
            const auto passing =
                all_pass ? std::deque<Sequence>{} : ANEL_TRY(last_passing(tailer, first, {begin.value - 1}, count));
            count -= all_pass ? range : passing.size();
            begin = count == 0 && !all_pass ? passing.front() : first;
        }
        selection_.start = begin;
        return count == 0;
    }

    /// Returns the sequence numbers of the last `count` messages between `first` and `last` that pass the filter.
    ReadResult<std::deque<Sequence>> last_passing(Tailer& tailer, Sequence first, Sequence last, std::uint64_t count) {
        std::deque<Sequence> found;
        if (!ANEL_TRY(start(tailer))) return found;
        search_up_to(tailer, last, FilteredSource::Pass::preview);
        tailer.skip_to(first);
        while (!tailer.is_done() && tailer.cursor().sequence < last) {
            const auto rounds = ANEL_TRY(next_over_losses(tailer, Losses::ignored));
            if (!rounds) break;
            for (const auto& round : *rounds) {
                for (MessageParser parser{round}; const auto* message = parser.next();) {
                    if (message->sequence <= last && passes(*message)) found.push_back(message->sequence);
                    if (found.size() > count) found.pop_front();
                }
            }
        }
        return found;
    }

    [[nodiscard]] bool has_enough() const {
        return messages_ == options_.messages_max || (rounds_ == options_.rounds_max && !is_inside_round_);
    }

    ReadResult<void> print_all(Tailer& tailer) {
        const bool is_exact = options_.format == RowFormat::raw || options_.format == RowFormat::nul;
        const bool needs_escapes = is_exact && !forwarder_ && isatty(STDOUT_FILENO) == 1;
        RowWriter writer{needs_escapes ? RowFormat::printable : options_.format,
                         options_.show_cursor ? std::optional{shown_->ledger} : std::nullopt, forwarder_.has_value()};
        const std::uint64_t begin = shown_->sequence.value;
        const bool shows_progress = !selection_.follow && isatty(STDOUT_FILENO) == 0;
        bool is_moved = false;
        bool was_over = false;
        while (!tailer.is_done() && !has_enough()) {
            // Once the --until time has passed, no new round can match. Allow one extra second in case the ring's clock
            // is behind ours.
            const bool is_over = selection_.search.is_late(moment_now().wall_us - WallTime{1'000'000});
            const Sequence reached = tailer.cursor().sequence;
            const auto rounds = ANEL_TRY(next_over_losses(tailer, Losses::reported));
            if (!rounds) return {};
            // If a search skips ahead without a match, the last round has no more matches either.
            if (rounds->empty() && tailer.cursor().sequence > reached) is_inside_round_ = false;
            if (has_enough()) break;
            const auto took_all = print(writer, *rounds);
            if (is_cut_) return {};
            if (took_all == true) examined_ = tailer.cursor();
            if (took_all) ANEL_TRY(print_context_up_to(writer, examined_.sequence));
            if (is_cut_) return {};
            if (!ANEL_TRY(deliver(took_all ? Batches::due : Batches::all))) return {};
            // Only a feed can split a round across batches. The round is therefore complete if we are reading from a
            // folder or have reached the end of the ledger.
            if (!ANEL_TRY(took_all) || tailer.has_caught_up() || options_.folder) is_inside_round_ = false;
            if (steady_now() >= save_at_ && !options_.only_counts) ANEL_TRY(save_cursor());
            if (shows_progress)
                progress_.show("reading", shown_->sequence.value - begin, tailer.bounds().last.value - begin);
            // More messages may have arrived while we were blocked writing our output, so read once more before
            // stopping.
            if (is_over && tailer.has_caught_up() && std::exchange(was_over, true)) break;
            if (!selection_.follow || !options_.folder || !rounds->empty() || !tailer.has_caught_up()) continue;
            // The last messages may have arrived just before the folder was marked as moved, so we read once more
            // before we stop.
            if (std::exchange(is_moved, was_moved(*options_.folder))) {
                exit_code_ = exit_incomplete;
                break;
            }
        }
        ANEL_TRY(print_context_up_to(writer,
                                     selection_.follow && has_enough() ? Sequence{UINT64_MAX} : tailer.bounds().end));
        is_complete_ = ANEL_TRY(deliver(Batches::all));
        return {};
    }

    /// Runs the --exec command on each batch, and commits the cursor after each success. Once nothing is left to
    /// deliver, advances `shown_` to `examined_`. Returns false if the program must stop.
    ReadResult<bool> deliver(Batches which) {
        auto backoff = command_backoff_min;
        while (forwarder_ && !forwarder_->is_empty()) {
            if (which == Batches::due && forwarder_->time_left(steady_now()) > 0ms) return true;
            if (must_stop()) return false;
            progress_.clear();
            const auto delivered = forwarder_->deliver();
            undelivered_ = delivered ? "" : delivered.error().message();
            if (delivered) {
                backoff = command_backoff_min;
                shown_ = *delivered;
                ANEL_TRY(save_cursor());
                // Commit now, because the next command may be slow or keep failing for hours.
                if (named_) ANEL_TRY(retry([&] { return named_->commit_cursor(*shown_, read_slice); }));
                continue;
            }
            if (must_stop()) return false;
            if (!options_.retries_command) {
                undelivered_ += ". " + forwarder_->advice();
                return false;
            }
            if (forwarder_->narrow()) {
                warn(undelivered_ + "; retrying the batch in two halves");
                sleep_for(command_backoff_min);
                continue;
            }
            warn(fmt::format("{}; retrying in {} ms{}", undelivered_, backoff.count(),
                             forwarder_->is_narrowed() ? ". " + forwarder_->advice() : ""));
            sleep_for(std::exchange(backoff, std::min(2 * backoff, command_backoff_max)));
        }
        shown_ = examined_;
        return true;
    }

    /// Prints rounds up to the limit, and advances `examined_` past printed and skipped messages. Returns whether all
    /// rounds were consumed.
    ReadResult<bool> print(RowWriter& writer, std::span<const RoundText> rounds) {
        ReadResult<bool> took_all = true;
        for (const auto& whole : rounds) {
            if (whole.round != last_round_) is_inside_round_ = false;
            took_all = !has_enough();
            if (!*took_all) break;
            const std::uint64_t before = messages_;
            took_all = append(writer, whole);
            if (!took_all) break;
            if (messages_ > before && !std::exchange(is_inside_round_, true)) ++rounds_;
            last_round_ = whole.round;
        }
        write(rows_);
        rows_.clear();
        return took_all;
    }

    /// Appends a round's matching messages, up to the limit. Returns whether the whole round was examined.
    ReadResult<bool> append(RowWriter& writer, const RoundText& whole) {
        const auto examine = [&](Sequence last) {
            examined_ = {examined_.ledger, last, whole.hash};
            return last == whole.last();
        };
        if (filter_.passes_all() && !forwarder_ && !short_rows_ && !options_.context && !options_.only_counts) {
            const auto round = whole.front(options_.messages_max.value_or(UINT64_MAX) - messages_);
            constexpr std::size_t copied_bytes_max = 16 * 1024;
            if (writer.is_verbatim(round) && round.text.size() > copied_bytes_max) {
                write(rows_);
                rows_.clear();
                write(round.text);
            } else {
                ANEL_TRY(writer.append(rows_, round));
            }
            messages_ += round.count;
            return examine(round.last());
        }
        // A node does not filter a round that it cannot parse, so print nothing of it.
        if (source_.is_exact()) ANEL_TRY(for_each_message(whole, [](const ParsedMessage&) {}));
        MessageParser parser{whole};
        while (const auto* message = parser.next()) {
            if (!passes(*message)) continue;
            if (options_.context)
                ANEL_TRY(options_.context->print_before({examined_.ledger, message->sequence, whole.hash},
                                                        context_printer(writer)));
            if (!options_.only_counts && !append_row(writer, whole, *message)) break;
            const bool is_last = examine(message->sequence);
            if (forwarder_) {
                if (!forwarder_->add(rows_, examined_, steady_now()))
                    warn(fmt::format("skipping sequence {} because of --skip", message->sequence.value));
                rows_.clear();
            }
            if (++messages_ == options_.messages_max) return is_last;
        }
        if (!parser.is_whole()) return tl::unexpected{not_messages(whole)};
        return examine(whole.last());
    }

    bool append_row(RowWriter& writer, const RoundText& round, const ParsedMessage& message) {
        return short_rows_ ? short_rows_->append(rows_, round, message) : writer.append(rows_, round, message);
    }

    MatchContext::Print context_printer(RowWriter& writer) {
        return [this, &writer](const RoundText& round) -> ReadResult<bool> {
            auto appended = for_each_message(round, [&](const ParsedMessage& one) { append_row(writer, round, one); });
            write(std::exchange(rows_, {}));
            if (!appended) return forward_error(appended);
            is_cut_ = must_stop();
            return !is_cut_;
        };
    }
    ReadResult<void> print_context_up_to(RowWriter& writer, Sequence last) {
        return options_.context ? options_.context->print_after(last, context_printer(writer)) : ReadResult<void>{};
    }

    void write(std::string_view text) { is_cut_ = is_cut_ || !write_out(text); }

    ReadResult<void> save_cursor() {
        if ((options_.cursor_file || named_) && shown_ != saved_) {
            saved_ = shown_;
            save_at_ = steady_now() + save_cursor_every;
            // Sync standard output before saving the cursor. Otherwise, after a power loss, the cursor could point past
            // messages that never reached the disk.
            if (!sync_out()) {
                is_cut_ = true;
                named_.reset();
                return {};
            }
            if (options_.cursor_file) ANEL_TRY(options_.cursor_file->save(*shown_));
        }
        if (!named_ || !shown_) return {};
        const bool had_error = !named_->last_error().empty();
        ANEL_TRY(named_->commit_if_due(*shown_, steady_now()));
        if (!had_error && !named_->last_error().empty()) warn(named_->last_error() + "; still trying");
        return {};
    }

    /// Creates the named reader if it is new, and checks that it can commit its cursor. Returns false if the program
    /// must stop.
    ReadResult<bool> take_name(const Cursor& start, const Bounds& bounds) {
        const bool is_new = !named_->committed();
        // Reject a cursor that is past the end of the ledger, because the commit would silently move it back to the
        // end. Allow it if the reader may have obtained it from another replica that is ahead of this one. The
        // committed cursor was already checked when it was fetched.
        const Sequence end = std::max(bounds.end, named_->committed().value_or(Cursor{}).sequence);
        if (start.sequence > end && !(bounds.is_replica && (start.hash != 0 || !is_new))) {
            return read_failure(ReadFault::malformed,
                                fmt::format("the reader {} cannot begin with sequence {}: {}", named_->name(),
                                            start.sequence.next().value, out_of_range_text(bounds)));
        }
        if (!ANEL_TRY(retry([&] { return named_->commit_cursor(start, read_slice); }))) return false;
        if (is_new) {
            warn(
                fmt::format("created reader {}, starting at sequence {}", named_->name(), start.sequence.next().value));
        }
        return true;
    }

    /// Waits until the last cursor is committed, even after Ctrl-C. Fails if the feed does not respond.
    ReadResult<void> flush_commits() {
        while (named_ && shown_) {
            auto committed = named_->commit_cursor(*shown_, read_slice);
            if (committed && *committed) break;
            if (committed) continue;
            if (!is_final(committed.error().fault))
                committed.error().text +=
                    "; the last cursor was not committed, so the next run will repeat some messages";
            return tl::unexpected{std::move(committed.error())};
        }
        return {};
    }

    ReadOptions options_;
    Selection& selection_;
    MessageFilter filter_;
    FilteredSource source_;
    std::optional<ShortRows> short_rows_;
    std::optional<Forwarder> forwarder_;
    std::string undelivered_;  ///< why the last command failed; empty on success
    std::optional<NamedReader> named_;
    ProgressLine progress_{options_.command};
    std::string rows_;  ///< buffered output
    Cursor examined_;   ///< all earlier messages were printed, skipped, or queued for --exec
    /// Like `examined_`, but excludes undelivered batches. Unset until reading starts.
    std::optional<Cursor> shown_;
    std::optional<Cursor> saved_;
    Instant save_at_{};
    std::uint64_t messages_ = 0;  ///< the number of messages shown
    std::uint64_t rounds_ = 0;
    Round last_round_;
    bool is_inside_round_ = false;  ///< a feed may have delivered only part of `last_round_` so far
    bool has_warned_ = false;       ///< the current error has been reported
    bool is_cut_ = false;           ///< a write to standard output was incomplete
    bool is_complete_ = false;
    int exit_code_ = exit_success;
};

}  // namespace

int read_messages(ReadOptions options) { return Reading{std::move(options)}.run(); }

}  // namespace anel::command
