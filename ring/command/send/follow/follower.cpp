#include "ring/command/send/follow/follower.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <ranges>

#include "ring/command/send/follow/losses.hpp"
#include "ring/command/send/follow/match.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;
using Compared = OpenFile::Compared;

/// So many finished files stay open, for a writer that has not noticed the rotation.
constexpr std::ptrdiff_t finished_files_max = 4;
/// A file that has not been written to for so long has ended: half a line gets no end, and a copy is complete.
constexpr auto quiet_time = 1s;
/// Newer files wait for half an archive until it has not grown for so long.
constexpr auto half_archive_timeout = 10s;
/// A file that takes long to compare is compared again only when it pauses, or after this time.
constexpr auto compare_interval = 5s;
constexpr auto pause_time = 200ms;
constexpr std::uint64_t quickly_compared_bytes = 1024 * 1024;

/// It works in passes. A pass reads each file that is being read to its end, the oldest first, and then compares the
/// oldest waiting file with what was sent. So no busy file keeps the others waiting.
class LogFollower final : public LineSource {
public:
    LogFollower(const SendOptions& options, SendState& state, FollowContext context)
        : options_{options}, state_{state}, context_{std::move(context)} {}

    /// The first scan of a log comes before the ring is asked. A file that is rotated while that takes long is no old one.
    Result<void> begin() {
        const auto names = escaped_for_state(fmt::format("{}", fmt::join(options_.follow, " ")));
        if (state_.names == names) return {};
        if (!state_.names.empty() && !state_.is_unused()) {
            ANEL_TRY(check_same_log());
        } else {
            while (!state_.files.all().empty()) state_.files.erase(state_.files.next_key() - 1);
            files_.scan_first();
            ANEL_TRY(skip_lines());
        }
        state_.names = names;
        return {};
    }

    Result<void> catch_up() override {
        losses_.scan();
        if (std::ranges::none_of(files_.listing().files,
                                 [](const LogFile& file) { return file.role >= Role::matched; }))
            context_.say(fmt::format("{} is not there yet; waiting for it", fmt::join(options_.follow, " or ")));
        has_caught_up_ = true;
        return {};
    }

    void keep_up() override {
        // Until the ring has told its count, the positions of files with batches are not known.
        if ((has_caught_up_ || state_.batches.empty()) && files_.wait({})) {
            scan();
            is_busy_ = true;
        }
    }

    void stop() override {
        stop_ = Stop::asked;
        is_busy_ = true;
    }

    Result<ReadLines> next(std::size_t piece_bytes, std::chrono::milliseconds wait) override {
        if (is_in_pass_) keep_up();
        for (bool has_waited = false; !has_waited || is_busy_;) {
            if (!is_in_pass_) {
                has_waited = !is_busy_ || stop_ != Stop::no;
                begin_pass(is_busy_ ? 0ms : wait);
            }
            if (auto lines = read_on(piece_bytes); !lines.messages.empty()) return lines;
            const auto step = is_held_ ? Step::held : place_next(piece_bytes);
            const bool is_last = step == Step::nothing && stop_ == Stop::last_pass;
            if (step == Step::needs_acks || (is_last && !state_.batches.empty())) return ReadLines{.needs_acks = true};
            end_pass(step);
            if (stop_ == Stop::done) break;
        }
        return ReadLines{};
    }

    /// After stop() the log is read to its end once more, because it may go away together with its application.
    [[nodiscard]] Result<bool> has_ended() const override {
        if (stop_ != Stop::done) return false;
        if (auto error = files_.any_error()) return failure(ErrorCode::io_failed, error->cause, error->hint);
        if (auto error = losses_.unread_successor()) return tl::unexpected{*error};
        return true;
    }

    [[nodiscard]] std::uint64_t possible_losses() const override { return losses_.count(); }

private:
    enum class Stop { no, asked, last_pass, done };
    enum class Step {
        nothing,     ///< no waiting file needs anything
        placed,      ///< a waiting file is being read now, or the files have changed
        held,        ///< newer files wait for an older one, for a moment
        needs_acks,  ///< a file has to be compared
    };

    [[nodiscard]] const CountedFile& entry(std::uint64_t key) const { return state_.files.at(key); }

    // --- the start ---------------------------------------------------------------------------------

    /// The user may add a pattern, or change one. But an id must not pass to another log by mistake.
    Result<void> check_same_log() const {
        const auto listing = LogFolders{options_.follow, context_.state_file}.list(Role::rotated);
        const auto is_known = [&](const LogFile& file) {
            return std::ranges::any_of(state_.files.all(), [&](const auto& one) {
                return one.second.identity == file.identity || one.second.name == escaped_for_state(file.path.native());
            });
        };
        const auto was_named = [&](const std::string& name) {
            const auto file = escaped_for_state(std::filesystem::path{name}.filename().native());
            return (state_.names + " ").find("/" + file + " ") != std::string::npos ||
                   (" " + state_.names + " ").find(" " + file + " ") != std::string::npos;
        };
        if (std::ranges::any_of(options_.follow, was_named) || std::ranges::any_of(listing.files, is_known)) return {};
        return refuse_to_guess(
            fmt::format("client id '{}' has sent with --follow {}, and none of those files is named now",
                        state_.client_id, state_.names),
            "give each log its own --id", "--restart-at 1 sends all of this log");
    }

    /// `--restart-at N` counts in the newest file, and leaves the older ones out.
    Result<void> skip_lines() {
        if (state_.skip_lines == 0) return {};
        if (files_.waiting().empty()) {
            return refuse_to_guess(
                fmt::format("--restart-at has named a line, but {} is not there", fmt::join(options_.follow, " or ")),
                "", "--restart-at 1 waits for the file");
        }
        for (const auto& file : files_.waiting()) {
            auto reader = ANEL_TRY(files_.text_of(file));
            if (&file == &files_.waiting().back()) ANEL_TRY(skip_named_lines(reader, state_, file.key));
            else ANEL_TRY(reader.pass_bytes(UINT64_MAX));
            count_up_to(reader.position(), state_.files.change(file.key));
            state_.files.change(file.key).fingerprint = reader.fingerprint();
        }
        return {};
    }

    // --- a pass ------------------------------------------------------------------------------------

    void scan() {
        losses_.scan();
        files_.report_errors();
        checks_losses_ = true;
    }

    void begin_pass(std::chrono::milliseconds wait) {
        if (files_.wait(wait) || stop_ != Stop::no) scan();
        files_.forget_writes();
        if (stop_ == Stop::asked) stop_ = Stop::last_pass;
        // The newest file is measured first. Whatever an older one had before that one had text is then read before it.
        std::vector<std::uint64_t> shortened;
        for (auto& [key, file] : files_.reading() | std::views::reverse) {
            if (!attempt(file, files_.refresh(file)).value_or(true)) shortened.push_back(key);
            else if (file.is_unread || !file.reader->rest().empty()) pass_.push_front(key);
        }
        is_in_pass_ = true;
        is_busy_ = is_held_ = false;
        for (const auto key : shortened) overwritten(key);
    }

    void end_pass(Step step) {
        is_in_pass_ = false;
        if (step == Step::placed) is_busy_ = true;
        close_finished();
        if (step != Step::nothing) return;
        if (stop_ != Stop::last_pass) {
            if (std::exchange(checks_losses_, false)) losses_.check(2 * quiet_time);
        } else {
            losses_.check({});
            for (const auto& [key, file] : files_.reading()) {
                if (!file.reader->rest().empty()) context_.say(file.name() + ": the last line has no end yet");
            }
            stop_ = Stop::done;
        }
    }

    /// The rest of this file may be in a copy, which comes before all newer files. So the pass ends.
    void overwritten(std::uint64_t key) {
        files_.overwritten(key);
        pass_.clear();
        is_busy_ = is_held_ = true;
    }

    /// An error of one file is reported, and stops nothing else.
    template <class T>
    Result<T> attempt(const OpenFile& file, Result<T> result) {
        if (!result) files_.set_error(file.name(), result.error());
        return result;
    }

    // --- reading -----------------------------------------------------------------------------------

    ReadLines read_on(std::size_t piece_bytes) {
        while (!pass_.empty()) {
            const auto key = pass_.front();
            const auto found = files_.reading().find(key);
            if (found == files_.reading().end()) {  // a scan has found it shortened
                pass_.clear();
                is_busy_ = is_held_ = true;
                break;
            }
            auto& file = found->second;
            auto read = attempt(file, read_batch(file, piece_bytes));
            if (read) files_.forget_error(file.name());
            if (file.reader->changed()) {
                overwritten(key);
                break;
            }
            const bool has_lines = read && !read->messages.empty();
            // A writer that is faster than the ring must not keep the pass at its file.
            const bool is_through = !file.is_archive && file.reader->position().bytes >= file.text_bytes;
            if (read && (is_through || (!has_lines && file.reader->at_end()))) file.is_unread = false;
            if (is_held_) pass_.clear();
            else if (!has_lines || is_through) pass_.pop_front();
            if (!has_lines) continue;
            read->batch.file = key;
            auto& changed = state_.files.change(key);
            changed.fingerprint = file.reader->fingerprint();
            changed.seen_bytes = std::max(changed.seen_bytes, read->batch.end.bytes);
            changed.finished = false;
            return std::move(*read);
        }
        return {};
    }

    Result<ReadLines> read_batch(OpenFile& file, std::size_t piece_bytes) {
        auto& reader = *file.reader;
        const bool is_cut_off = ANEL_TRY(reader.fill_without_zeros(file.text_bytes));
        auto lines = ANEL_TRY(reader.take(piece_bytes));
        if (!lines.messages.empty() || reader.rest().empty() || !(is_cut_off || is_superseded(file))) return lines;
        if (!is_cut_off && !file.is_archive && !files_.is_quiet(file, quiet_time)) {
            is_held_ = true;
            return lines;
        }
        context_.say(fmt::format("{}: line {} is cut, because {}. Its parts are sent as messages of their own",
                                 file.name(), reader.position().lines + 1,
                                 is_cut_off ? "zeros follow" : "the file ends inside it"));
        return reader.take_rest(piece_bytes);
    }

    /// Whether the writer has gone on to a newer file: nothing was written to this one since we began to read that.
    [[nodiscard]] bool is_superseded(const OpenFile& file) const {
        const auto& all = state_.files.all();
        return file.file.role != Role::live && std::any_of(all.upper_bound(file.key), all.end(), [&](const auto& one) {
                   const auto& later = one.second;
                   return !later.is_copy && later.started_ns != 0 &&
                          (file.is_archive || file.is_removed() || later.started_ns >= file.file.stamp.written_ns);
               });
    }

    /// Closes the finished files that nobody can write to, which frees their space, and the oldest if there are many.
    void close_finished() {
        std::vector<std::uint64_t> finished;
        std::vector<std::uint64_t> to_close;
        for (const auto& [key, file] : files_.reading()) {
            if (file.is_unread || !file.reader->rest().empty() || state_.has_batch_of(key)) continue;
            if (entry(key).seen_bytes > file.reader->position().bytes) continue;  // a loss, which is yet to be reported
            const bool is_left = (entry(key).finished && !file.is_removed()) || is_superseded(file);
            const bool is_dead = file.is_removed() && files_.is_quiet(file, quiet_time);
            if (is_left || is_dead) state_.files.set(key, &CountedFile::finished, true);
            if (is_left) (is_dead || file.is_archive ? to_close : finished).push_back(key);
        }
        if (std::ssize(finished) > finished_files_max)
            to_close.insert(to_close.end(), finished.begin(), finished.end() - finished_files_max);
        for (const auto key : to_close) {
            if (!entry(key).is_overtaken) files_.close(key);
        }
    }

    // --- waiting files -----------------------------------------------------------------------------

    /// Gives the oldest waiting file a position, if one can have it.
    Step place_next(std::size_t piece_bytes) {
        auto& waiting = files_.waiting();
        for (std::size_t index = 0; index < waiting.size(); ++index) {
            auto& file = waiting[index];
            if (!attempt(file, files_.refresh(file)).value_or(true)) {
                files_.overwritten(file.key);
                return Step::placed;
            }
            const bool has_successor = is_superseded(file) || has_waiting_successor(index);
            if (file.text_bytes > 0 && is_due(file, has_successor)) {
                if (!state_.batches.empty()) return Step::needs_acks;
                if (files_.wait({})) return Step::placed;  // the next pass begins with a scan
                const auto name = file.name();
                const auto placed = place(file, has_successor, piece_bytes);
                if (placed) files_.forget_error(name);
                else files_.set_error(name, placed.error());
                if (placed.value_or(false)) return Step::placed;
                if (!placed) file.compared = {Compared::failed, file.file.stamp, file.text_bytes, context_.now()};
            }
            if (holds_newer_files(file, has_successor)) return Step::held;
            if (may_close(file, has_successor)) close_waiting(waiting[index--]);
        }
        // Such a file lets newer ones pass, because one of them may have the text that it has to be compared with.
        const auto is_unclear = [](const OpenFile& file) {
            return file.compared && file.compared->outcome == Compared::unclear;
        };
        return std::ranges::any_of(waiting, is_unclear) ? Step::held : Step::nothing;
    }

    /// Whether a waiting file after this one has text of its own. One that was made earlier may be its original.
    bool has_waiting_successor(std::size_t index) {
        const auto created_ns = files_.waiting()[index].file.created_ns;
        return std::ranges::any_of(files_.waiting() | std::views::drop(index + 1), [&](OpenFile& later) {
            return later.file.created_ns >= created_ns && !entry(later.key).is_copy &&
                   files_.refresh(later).value_or(false) && later.text_bytes > 0;
        });
    }

    [[nodiscard]] bool is_complete(const OpenFile& file, bool has_successor) const {
        return (has_successor || file.is_removed()) && files_.is_quiet(file, quiet_time);
    }

    [[nodiscard]] bool is_due(const OpenFile& file, bool has_successor) const {
        if (!file.compared) return true;
        const auto& last = *file.compared;
        const auto since = context_.now() - last.at;
        const bool has_changed = last.stamp != file.file.stamp || last.text_bytes != file.text_bytes;
        if (last.outcome == Compared::copy && (last.has_unsent || last.may_be_new || has_changed) && last.twin != 0) {
            if (!state_.files.all().contains(last.twin) || (last.twin_is_there && !files_.find_present(last.twin)))
                return true;
            if (!has_changed && entry(last.twin).counted != last.twin_position) return true;
        }
        if (has_changed) {
            return (!file.is_archive && file.text_bytes <= quickly_compared_bytes) ||
                   files_.is_quiet(file, pause_time) || since >= compare_interval;
        }
        switch (last.outcome) {
            case Compared::half_line: return is_complete(file, has_successor);
            case Compared::half_archive: return false;
            case Compared::unclear: return since >= quiet_time;
            case Compared::copy: return last.may_be_new && is_complete(file, has_successor);
            case Compared::failed:
                return since >= compare_interval * (1 + file.text_bytes / (64 * quickly_compared_bytes));
        }
        return false;
    }

    bool holds_newer_files(const OpenFile& file, bool has_successor) {
        if (!file.compared) return false;
        const auto& last = *file.compared;
        if (last.outcome == Compared::copy) return last.may_be_new && has_successor;
        if (last.outcome == Compared::half_line) return has_successor;
        if (last.outcome != Compared::half_archive) return false;
        // An archive whose original we have open has nothing that we wait for.
        if (!files_.is_quiet(file, half_archive_timeout)) return last.twin == 0;
        if (last.stamp == file.file.stamp && !file.is_removed())
            files_.set_error(file.name(), {ErrorCode::malformed, file.name() + " is only a part of an archive"});
        return false;
    }

    [[nodiscard]] bool may_close(const OpenFile& file, bool has_successor) const {
        if (file.file.role == Role::live && !file.is_removed()) return false;
        if (file.text_bytes == 0)
            return (file.is_removed() || has_successor || is_superseded(file)) && files_.is_quiet(file, quiet_time);
        if (!file.compared || file.compared->stamp != file.file.stamp) return false;
        const auto& last = *file.compared;
        if (last.outcome != Compared::copy)
            return file.is_removed() && (last.outcome == Compared::half_archive || last.outcome == Compared::failed);
        return !last.may_be_new && !last.has_unsent &&
               (file.is_archive || stop_ != Stop::no || files_.is_quiet(file, quiet_time));
    }

    void close_waiting(const OpenFile& file) {
        const auto key = file.key;
        const bool has_twin =
            file.compared && file.compared->twin != key && state_.files.all().contains(file.compared->twin);
        if (has_twin && !file.is_archive && !file.is_removed()) {
            context_.say(fmt::format("{} is a copy of {} lines of {}, and is not sent", file.name(),
                                     entry(key).counted.lines, entry(file.compared->twin).name));
        }
        if (entry(key).seen_bytes == 0) state_.files.change(key).finished = true;
        files_.close(key);
    }

    /// @return whether it is being read now, or the files have changed
    Result<bool> place(OpenFile& file, bool has_successor, std::size_t piece_bytes) {
        const auto last = std::exchange(
            file.compared, Compared{Compared::half_line, file.file.stamp, file.text_bytes, context_.now()});
        auto match = ANEL_TRY(match_file(file, files_, state_));
        if (any_was_overwritten()) {
            file.compared.reset();
            return true;
        }
        auto& compared = *file.compared;
        if (match.kind == Match::half_archive) {
            compared.outcome = Compared::half_archive;
            compared.twin = match.twin;
            return false;
        }
        const bool has_line = !match.fingerprint.marks.empty() || file.is_archive || file.text_bytes > piece_bytes;
        if (!has_line && !is_complete(file, has_successor)) return false;
        if (match.unclear_twin != 0 && !(last && last->outcome == Compared::unclear && last->stamp == compared.stamp)) {
            compared.outcome = Compared::unclear;
            return false;
        }
        if (!entry(file.key).is_copy && !entry(file.key).fingerprint.agrees_with(match.fingerprint)) {
            losses_.report("lines that were read and not sent are no longer in " + file.name());
            state_.files.change(file.key).seen_bytes = 0;
        }
        if (match.kind == Match::copy && match.may_be_new && is_complete(file, has_successor))
            match = {.twin = match.twin};
        if (match.kind == Match::copy) {
            record_copy(file, match);
            return false;
        }
        return start(file, std::move(match)).map([] { return true; });
    }

    /// A comparison with a file that was truncated meanwhile is worthless.
    bool any_was_overwritten() {
        for (auto& [key, file] : files_.reading()) {
            if (file.is_archive || !file.reader->fill_without_zeros(file.text_bytes) || !file.reader->changed())
                continue;
            files_.overwritten(std::uint64_t{key});
            return true;
        }
        return false;
    }

    void record_copy(OpenFile& file, const Match& match) {
        auto& copy = state_.files.change(file.key);
        copy.is_copy = true;
        copy.is_archive = file.is_archive;
        copy.first_batch = {};
        copy.counted = match.sent;
        copy.fingerprint = match.fingerprint;
        if (!match.may_be_new && file.file.role != Role::live) copy.created_ns = entry(match.twin).created_ns;
        file.compared->outcome = Compared::copy;
        file.compared->twin = match.twin;
        file.compared->twin_position = entry(match.twin).counted;
        file.compared->twin_is_there = files_.find_present(match.twin) != nullptr;
        file.compared->has_unsent = match.has_unsent;
        file.compared->may_be_new = match.may_be_new;
    }

    Result<void> start(OpenFile& file, Match match) {
        if (!match.reader) {
            match.reader = ANEL_TRY(files_.text_of(file));
            if (!ANEL_TRY(match.reader->pass_counted({.counted = match.sent})))
                return failure(ErrorCode::io_failed, file.name() + " has changed");
        }
        const auto alike = match.kind == Match::fresh ? match.twin : match.unclear_twin;
        // One file that has only its header is no reason for a warning at each later one.
        const bool is_known = match.twin_is_header && std::exchange(state_.files.change(alike).is_header, true);
        if (alike != 0 && !is_known) {
            context_.say(
                fmt::format("{} begins like {}, but cannot be told from a new file. It is sent from line {}, so lines "
                            "may be repeated",
                            file.name(), entry(alike).name, match.sent.lines + 1));
        }
        // After a repeat, the same text has more than one entry.
        for (const auto key : match.contained) {
            if (key != match.twin && !entry(key).is_overwritten && !files_.find_present(key) &&
                (file.is_archive || file.text_bytes >= entry(key).seen_bytes))
                state_.files.change(key).is_reported = true;
        }
        if (match.kind == Match::fresh) {
            state_.files.change(file.key) = {.name = entry(file.key).name,
                                             .identity = file.file.identity,
                                             .created_ns = file.file.created_ns,
                                             .seen_bytes = entry(file.key).seen_bytes,
                                             .is_overtaken = entry(file.key).is_overtaken};
            files_.start_reading(file.key, std::move(*match.reader));
        } else {
            losses_.taken_over(match.twin, file);
            files_.take_over(file.key, match.twin, std::move(*match.reader));
        }
        return {};
    }

    const SendOptions& options_;
    SendState& state_;
    FollowContext context_;
    LogFiles files_{options_, state_, context_};
    Losses losses_{files_, state_, context_};
    std::deque<std::uint64_t> pass_;  ///< the keys of the files that this pass has yet to read
    bool is_in_pass_ = false;
    bool is_held_ = false;  ///< this pass has ended before the newer files
    bool is_busy_ = true;   ///< the next pass does not wait
    bool checks_losses_ = true;
    bool has_caught_up_ = false;
    Stop stop_ = Stop::no;
};

}  // namespace

Result<std::unique_ptr<LineSource>> open_follower(const SendOptions& options, SendState& state, FollowContext context) {
    for (const auto& name : options.follow) {
        std::error_code ignored;
        const auto status = std::filesystem::status(name, ignored);
        if (std::filesystem::path{name}.has_filename() && (!exists(status) || is_regular_file(status))) continue;
        return failure(
            ErrorCode::bad_configuration,
            fmt::format(
                "--follow {}: allowed: a regular file, or a pattern such as 'logs/*.log'; for a pipe use --resume",
                name));
    }
    auto follower = std::make_unique<LogFollower>(options, state, std::move(context));
    ANEL_TRY(follower->begin());
    return follower;
}

}  // namespace anel::command
