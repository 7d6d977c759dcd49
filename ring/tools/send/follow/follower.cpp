#include "ring/tools/send/follow/follower.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <map>
#include <ranges>

#include "ring/tools/cli/commands.hpp"
#include "ring/tools/send/follow/losses.hpp"
#include "ring/tools/send/follow/waiting_files.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;

/// So many finished files stay open, for a writer that has not noticed the rotation.
constexpr std::ptrdiff_t finished_files_max = 4;
/// At the end, a file that is missing gets only so long to come back. It may be in the middle of a rotation.
constexpr auto last_grace = 300ms;

/// It works in passes. A pass reads each file that is being read to its end, the oldest first, and then compares the
/// oldest waiting file with what was sent. So no busy file keeps the others waiting.
class LogFollower final : public LineSource {
public:
    LogFollower(const SendOptions& options, SendState& state, FollowContext context)
        : options_{options}, state_{state}, context_{std::move(context)} {}

    /// The first scan comes before we connect. Otherwise a file that is rotated during a slow connect would be skipped as
    /// one from before the first run.
    Result<void> begin() {
        const auto names = escaped_for_state(fmt::format("{}", fmt::join(options_.follow, " ")));
        if (state_.names == names) return {};
        const auto listing = LogFolders{options_.follow, context_.state_file}.list(Role::rotated);
        if (!state_.names.empty() && is_same_log(listing)) {
            change_names(listing);
        } else if (state_.names.empty() || state_.is_unused()) {
            while (!state_.files.all().empty()) state_.files.erase(state_.files.next_key() - 1);
            files_.scan_first();
            ANEL_TRY(skip_lines());
        } else {
            return refuse_to_guess(
                fmt::format("client id '{}' has sent with --follow {}, and none of those files is named now",
                            state_.client_id, state_.names),
                "give each log its own --id", "--restart-at 1 sends all of this log");
        }
        state_.names = names;
        return {};
    }

    Result<void> catch_up() override {
        scan();
        if (std::ranges::none_of(files_.listing().files, &LogFile::is_named))
            context_.say(fmt::format("{} is not there yet; waiting for it", fmt::join(options_.follow, " or ")));
        has_caught_up_ = true;
        return {};
    }

    void keep_up() override {
        // Until the ring has said how many messages it has, files with batches have no known position.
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
            const auto step = is_blocked_ ? Step::blocked : waiting_.start_next(piece_bytes, stop_ != Stop::no);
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
        // Here already, so that no file name can pass for a line of advice.
        if (auto error = files_.any_error()) return failure(ErrorCode::io_failed, printable(error->message()));
        if (auto error = losses_.unread_successor()) return failure(error->code, printable(error->message()));
        return true;
    }

    [[nodiscard]] std::uint64_t possible_losses() const override { return losses_.count(); }

private:
    enum class Stop { no, asked, last_pass, done };
    using Step = WaitingFiles::Step;

    [[nodiscard]] const FileEntry& entry(std::uint64_t key) const { return state_.files.at(key); }

    // --- the start ---------------------------------------------------------------------------------

    /// The user may add a pattern, or change one. But an id must not pass to another log by mistake.
    [[nodiscard]] bool is_same_log(const LogListing& listing) const {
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
        return std::ranges::any_of(options_.follow, was_named) || std::ranges::any_of(listing.files, is_known);
    }

    /// Old files that a new pattern matches are sent after all. Files that are no longer named are neither read nor missed.
    void change_names(const LogListing& listing) {
        std::map<std::uint64_t, const LogFile*> by_inode;
        for (const auto& file : listing.files) by_inode[file.identity.inode] = &file;
        for (auto next = state_.files.all().begin(); next != state_.files.all().end();) {
            const auto key = next->first;
            const auto& known = next++->second;
            const auto listed = by_inode.find(known.identity.inode);
            if (listed != by_inode.end() && listed->second->identity == known.identity) {
                const bool is_unsent = known.is_skipped && known.seen_bytes == 0;
                if (is_unsent && listed->second->is_named()) state_.files.erase(key);
            } else if (LogFile there{known.name}; there.stat().value_or(false) && there.identity == known.identity) {
                state_.files.change(key).identity = {};
                state_.files.change(key).is_loss_settled = true;
            }
        }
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
            state_.files.change(file.key).finished = &file != &files_.waiting().back();
        }
        return {};
    }

    // --- a pass ------------------------------------------------------------------------------------

    void scan() {
        losses_.before_scan();
        losses_.after_scan(files_.scan());
        files_.report_errors();
        checks_losses_ = true;
    }

    void begin_pass(std::chrono::milliseconds wait) {
        if (files_.wait(wait) || stop_ == Stop::asked) scan();
        files_.forget_writes();
        if (stop_ == Stop::asked) stop_ = Stop::last_pass;
        // Sizes are taken newest first, and files are read oldest first. So lines that were written before a rotation
        // are sent before those after it.
        std::vector<std::uint64_t> shortened;
        for (auto& [key, file] : files_.reading() | std::views::reverse) {
            if (!attempt(file, files_.refresh(file)).value_or(true)) shortened.push_back(key);
            else if (file.is_unread || !file.reader->rest().empty()) pass_.push_front(key);
        }
        const auto file_of = [&](std::uint64_t key) -> const OpenFile& { return files_.reading().at(key); };
        std::ranges::stable_sort(pass_, is_read_earlier, file_of);
        // A file that was compressed and removed while we read it is older than any archive that we have begun since.
        std::ranges::stable_partition(pass_, &OpenFile::is_removed, file_of);
        is_in_pass_ = true;
        is_busy_ = is_blocked_ = false;
        for (const auto key : shortened) overwritten(key);
    }

    void end_pass(Step step) {
        is_in_pass_ = false;
        if (step == Step::changed) is_busy_ = true;
        close_finished();
        if (step != Step::nothing) return;
        if (stop_ != Stop::last_pass) {
            if (std::exchange(checks_losses_, false)) losses_.check(2 * quiet_time);
        } else if (!losses_.check(last_grace)) {
            stop_ = Stop::asked;  // so that the next pass scans again
        } else {
            losses_.warn_of_related({});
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
        is_busy_ = is_blocked_ = true;
    }

    /// An error of one file is reported, and stops nothing else.
    template <class T>
    Result<T> attempt(const OpenFile& file, Result<T> result) {
        if (!result) files_.set_error(file.key, result.error());
        return result;
    }

    // --- reading -----------------------------------------------------------------------------------

    ReadLines read_on(std::size_t piece_bytes) {
        while (!pass_.empty()) {
            const auto key = pass_.front();
            const auto found = files_.reading().find(key);
            if (found == files_.reading().end()) {  // a scan has found it shortened
                pass_.clear();
                is_busy_ = is_blocked_ = true;
                break;
            }
            auto& file = found->second;
            auto read = attempt(file, read_batch(file, piece_bytes));
            if (read) files_.forget_error(key);
            if (file.reader->changed()) {
                overwritten(key);
                break;
            }
            const bool has_lines = read && !read->messages.empty();
            // A writer that is faster than the ring must not keep the pass at its file.
            const bool is_through = !file.is_archive && file.reader->position().bytes >= file.text_bytes;
            if (read && (is_through || (!has_lines && file.reader->at_end()))) file.is_unread = false;
            if (is_blocked_) pass_.clear();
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
        if (!lines.messages.empty() || reader.rest().empty() || !(is_cut_off || files_.has_writer_left(file)))
            return lines;
        if (!is_cut_off && !file.is_archive && !files_.is_quiet(file, quiet_time)) {
            is_blocked_ = true;
            return lines;
        }
        context_.say(fmt::format("{}: line {} is cut, because {}. Its parts are sent as messages of their own",
                                 file.name(), reader.position().lines + 1,
                                 is_cut_off ? "zeros follow" : "the file ends inside it"));
        return reader.take_rest(piece_bytes);
    }

    /// Closes the finished files that nobody can write to, which frees their space, and the oldest if there are many.
    void close_finished() {
        std::vector<std::uint64_t> finished;
        std::vector<std::uint64_t> to_close;
        for (const auto& [key, file] : files_.reading()) {
            if (file.is_unread || !file.reader->rest().empty() || state_.has_batch_of(key)) continue;
            if (entry(key).seen_bytes > file.reader->position().bytes) continue;  // a loss, which is yet to be reported
            const bool was_left = (entry(key).finished && !file.is_removed()) || files_.has_writer_left(file);
            const bool is_dead = file.is_removed() && files_.is_quiet(file, quiet_time);
            if (was_left || is_dead) state_.files.set(key, &FileEntry::finished, true);
            if (was_left) (is_dead || file.is_archive ? to_close : finished).push_back(key);
        }
        if (std::ssize(finished) > finished_files_max)
            to_close.insert(to_close.end(), finished.begin(), finished.end() - finished_files_max);
        for (const auto key : to_close) {
            if (!entry(key).may_precede_lost_files) files_.close(key);
        }
    }

    const SendOptions& options_;
    SendState& state_;
    FollowContext context_;
    LogFiles files_{options_, state_, context_};
    Losses losses_{files_, state_, context_};
    WaitingFiles waiting_{files_, losses_, state_, context_};
    std::deque<std::uint64_t> pass_;  ///< the keys of the files that this pass has yet to read
    bool is_in_pass_ = false;
    bool is_blocked_ = false;  ///< this pass has ended before the newer files
    bool is_busy_ = true;      ///< the next pass does not wait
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
