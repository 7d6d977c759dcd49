#include "programs/anel/send/follow/follower.hpp"

#include <algorithm>
#include <deque>
#include <format>
#include <ranges>
#include <thread>

#include "common/text/concat.hpp"
#include "programs/anel/send/follow/endings.hpp"
#include "programs/anel/send/follow/log_files.hpp"
#include "programs/anel/send/follow/log_names.hpp"
#include "programs/anel/send/follow/origin.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

// Prepares the state on the first run, and whenever the `--follow` arguments have changed.

/// Returns whether the new `--follow` arguments have a file or a name in common with the saved state. This check lets
/// the user change patterns, but catches accidental reuse of a client id for a different log.
bool is_same_log(const LogListing& listing, const SendOptions& options, const SendState& state) {
    const auto is_known = [&](const LogFile& file) {
        return std::ranges::any_of(state.files.all(), [&](const auto& one) {
            return one.second.identity == file.identity || one.second.name == escaped_for_state(file.path.native());
        });
    };
    const auto was_named = [&](const std::string& name) {
        const auto file = escaped_for_state(std::filesystem::path{name}.filename().native());
        return (state.names + " ").find("/" + file + " ") != std::string::npos ||
               (" " + state.names + " ").find(" " + file + " ") != std::string::npos;
    };
    return std::ranges::any_of(options.follow, was_named) || std::ranges::any_of(listing.files, is_known);
}

/// Updates the state after the `--follow` arguments have changed. Previously skipped files are sent if a new pattern
/// matches them. Files that are no longer selected are not read, and their deletion is not reported.
void change_names(const LogListing& listing, SendState& state) {
    const auto keys = identify_files(listing, state.files, {});
    std::set<FileId> listed;
    std::set<std::uint64_t> named;
    for (const auto& file : listing.files) {
        listed.insert(file.id());
        if (file.is_named() && keys.contains(file.id())) named.insert(keys.at(file.id()));
    }
    for (auto next = state.files.all().begin(); next != state.files.all().end();) {
        const auto key = next->first;
        const auto& known = next++->second;
        LogFile saved{path_of(known)};
        // If an error may have kept the file out of the listing, assume that the file is still selected.
        if (named.contains(key) || listing.may_hide(saved.path)) {
            if (known.is_skipped && known.seen_bytes == 0) state.files.erase(key);
        } else if (saved.stat().value_or(false) && saved.identity == known.identity && !listed.contains(saved.id())) {
            state.files.change(key).identity = {};
            state.files.change(key).finished = true;
        }
    }
}

/// Applies `--restart-at N` to the newest file, and skips all older files.
Result<void> skip_lines(LogFiles& files, const SendOptions& options, SendState& state) {
    if (state.skip_lines == 0) return {};
    // An incomplete listing may lack the newest file, and we would then skip lines in the wrong one.
    if (const auto& errors = files.listing().errors; !errors.empty())
        return failure(ErrorCode::io_failed, printable(errors.begin()->second.message()));
    std::vector<FollowedFile*> order;
    for (auto& [key, file] : files.all()) {
        if (files.is_new(file)) order.push_back(&file);
    }
    if (order.empty()) {
        return refuse_to_guess(
            std::format("--restart-at specifies a line, but {} does not exist", join(options.follow, " or ")), "",
            "--restart-at 1 waits for the file");
    }
    std::ranges::sort(order, [&](const auto* one, const auto* other) { return files.is_read_earlier(*one, *other); });
    std::uint64_t started = 0;
    for (auto* file : order) {
        if (!ANEL_TRY(files.open(*file))) return failure(ErrorCode::io_failed, file->name() + " has just been rotated");
        while (file->zeros_from) ANEL_TRY(files.measure(*file));
        auto reader = ANEL_TRY(files.text_of(*file));
        reader.limit_to(file->text_bytes);
        if (file == order.back()) ANEL_TRY(skip_named_lines(reader, state, file->key));
        else ANEL_TRY(reader.pass_bytes(UINT64_MAX));
        auto& entry = state.files.change(file->key);
        count_up_to(reader.position(), entry);
        entry.fingerprint = reader.fingerprint();
        entry.started_ns = ++started;
        entry.finished = file != order.back();
    }
    return {};
}

/// Does nothing if the arguments are unchanged. Call this before connecting to the ring. Otherwise, a file that is
/// rotated during a slow connect would be skipped as if it predated the first run.
/// Returns `bad_configuration` if the state belongs to a different log, or the `--restart-at` line does not exist.
Result<void> adopt_names(LogFiles& files, const SendOptions& options, SendState& state, const FollowContext& context) {
    const auto names = escaped_for_state(join(options.follow, " "));
    if (state.names == names) return {};
    const auto listing = LogFolders{options.follow, context.state_file}.list(Role::rotated);
    if (!state.names.empty() && is_same_log(listing, options, state)) {
        change_names(listing, state);
    } else if (state.names.empty() || state.is_unused()) {
        while (!state.files.all().empty()) state.files.erase(state.files.next_key() - 1);
        files.scan_first();
        ANEL_TRY(skip_lines(files, options, state));
    } else {
        return refuse_to_guess(
            std::format("client id '{}' was last used with --follow {}, but this command selects none of those files",
                        state.client_id, state.names),
            "give each log its own --id", "--restart-at 1 sends all of this log");
    }
    state.names = names;
    return {};
}

// Warns about files that appear to belong to a log but are not selected by any `--follow` argument.

class UnreadFiles {
public:
    UnreadFiles(LogFiles& files, const SendState& state, const FollowContext& context)
        : files_{files}, state_{state}, context_{context} {}

    /// Call this after each scan. It warns once about each file that has existed for at least `grace`.
    void check(std::chrono::milliseconds grace);
    /// Returns an error if the writer appears to have switched to a file that is not followed.
    [[nodiscard]] std::optional<Error> unread_successor() const;

private:
    [[nodiscard]] bool is_unread(const LogFile& file) const;
    void check_siblings(const LogFile& renamed);

    LogFiles& files_;
    const SendState& state_;
    const FollowContext& context_;
    std::map<std::string, FollowTime> related_since_;  ///< when each path was first seen, or `never` once reported
    std::set<std::uint64_t> renamed_;                  ///< keys of files that were renamed to unrecognized names
};

/// Returns advice on how to follow this file. If the file has a standard rotation name, the advice includes a pattern.
/// The pattern contains no `*`, so it cannot match unrelated files.
std::string advice_for(const LogFile& file) {
    const auto name = file.path.filename().string();
    if (!is_rotation_of(name, file.log) || escaped_for_state(file.path.native()) != file.path.native() ||
        file.path.native().find('\'') != name.npos)
        return "add another --follow for it";
    const std::filesystem::path folder = literal_pattern(file.path.parent_path().native());
    return std::format("add --follow '{}'", (folder / pattern_for(name, file.log)).string());
}

/// Ignores archives in unsupported formats, because following them would only cause an error.
bool UnreadFiles::is_unread(const LogFile& file) const {
    const auto suffix = file.path.extension();
    const auto is_suffix = [&](const char* other) { return suffix == other; };
    return !file.is_of_log() && !files_.is_known(file) && file.stamp.bytes > 0 &&
           std::ranges::none_of(std::array{".xz", ".bz2", ".lz4", ".lz", ".zip"}, is_suffix);
}

void UnreadFiles::check(std::chrono::milliseconds grace) {
    std::set<std::uint64_t> renamed;
    for (const auto& [key, file] : files_.all()) {
        if (!file.is_listed || file.file.is_of_log()) continue;
        renamed.insert(key);
        if (!renamed_.contains(key) && !state_.files.at(key).finished) check_siblings(file.file);
    }
    renamed_ = std::move(renamed);

    std::map<std::string, FollowTime> related;
    std::map<std::string, std::vector<std::string>> by_advice;
    for (const auto& file : files_.listing().files) {
        if (file.role != Role::related) continue;
        const auto known = related_since_.find(file.path);
        auto& since = related[file.path] = known != related_since_.end() ? known->second : context_.now();
        if (since == never || context_.now() - since < grace || !is_unread(file)) continue;
        since = never;
        by_advice[advice_for(file)].push_back(file.path);
    }
    related_since_ = std::move(related);
    for (const auto& [advice, paths] : by_advice) {
        const auto more = paths.size() > 1 ? std::format(" (and {} more)", paths.size() - 1) : "";
        context_.warn(std::format("{}{} is not being followed; if it belongs to this log, {}", std::ranges::min(paths),
                                  more, advice));
    }
}

/// Called when a followed file is renamed to an unrecognized name. Looks for newer, unread files with similar names.
void UnreadFiles::check_siblings(const LogFile& renamed) {
    for (const auto& file : files_.listing().files) {
        if (file.log != renamed.log || file.path.parent_path() != renamed.path.parent_path() || !is_unread(file) ||
            !is_older(renamed, file) || !differs_only_in_digits(file.path.native(), renamed.path.native()))
            continue;
        return files_.report_loss(std::format("{} is newer than {}, but is not being followed; to send it, {}",
                                              file.path.string(), renamed.path.string(), advice_for(file)));
    }
}

std::optional<Error> UnreadFiles::unread_successor() const {
    std::uint64_t last_write_ns = 0;
    for (const auto& file : files_.listing().files) {
        if (file.is_of_log()) last_write_ns = std::max(last_write_ns, file.stamp.written_ns);
    }
    for (const auto& file : files_.listing().files) {
        if (file.role != Role::related || !is_unread(file) || file.created_ns <= last_write_ns ||
            !differs_only_in_digits(file.path.filename().native(), file.log))
            continue;
        return Error{ErrorCode::io_failed,
                     std::format("the log appears to continue in {}, which was not read", file.path.string()),
                     "give --follow a pattern that matches all files of this log, and no others"};
    }
    return std::nullopt;
}

using namespace std::chrono_literals;

/// The delay before retrying a file whose last turn returned Turn::wait.
constexpr auto retry_time = 20ms;
/// Files are polled once a second, or less often if there are many of them.
constexpr auto poll_time_per_file = 3ms;
/// Skipping a long run of zeros takes time. If more than this many bytes of the file remain, do not make newer files
/// wait for it.
constexpr std::uint64_t huge_bytes = 4ULL * 1024 * 1024 * 1024;

Turn turn_without_sending(PartialLine action) { return action == PartialLine::retry ? Turn::wait : Turn::done; }

/// Reads the files in round-robin passes. In each pass, every file with pending work gets one turn, which sends one
/// batch or hashes a few megabytes. This prevents any file from stalling the others.
class LogFollower final : public LineSource {
public:
    LogFollower(const SendOptions& options, SendState& state, FollowContext context)
        : options_{options}, state_{state}, context_{std::move(context)} {}

    Result<void> begin() { return adopt_names(files_, options_, state_, context_); }

    Result<void> catch_up() override {
        scan();
        if (files_.listing().errors.empty() && std::ranges::none_of(files_.listing().files, &LogFile::is_named))
            context_.warn(std::format("{} does not exist yet; waiting for it", join(options_.follow, " or ")));
        has_caught_up_ = true;
        return {};
    }

    /// If the file is gone, any other may be its copy or its archive.
    std::optional<std::shared_ptr<LineReader>> reread(std::uint64_t key, std::size_t attempt) override {
        if (attempt == 0) files_.scan();
        if (attempt > files_.all().size()) return std::nullopt;
        auto* file = files_.find(
            attempt == 0 ? key : std::prev(files_.all().end(), static_cast<std::ptrdiff_t>(attempt))->first);
        if (file == nullptr || files_.open(*file) != true) return nullptr;
        auto reader = files_.text_of(*file);
        return reader ? std::make_shared<LineReader>(std::move(*reader)) : nullptr;
    }

    void keep_up() override {
        // If the previous run left unacknowledged batches, do not scan yet. We do not know how much of each file was
        // stored until the ring reports our message count.
        if (has_caught_up_ || state_.batches.empty()) poll_changes({});
    }

    /// Reads every file up to its current end before stopping, because the files may not exist on the next run, for
    /// example if the application's container is removed.
    void stop() override { stop_ = Stop::asked; }

    Result<ReadLines> next(std::size_t piece_bytes, std::chrono::milliseconds wait) override {
        for (bool has_begun = false; !has_begun || !pass_.empty();) {
            if (pass_.empty()) {
                if (stop_ == Stop::reading) try_to_end();
                if (stop_ == Stop::done) break;
                begin_pass(wait);
                has_begun = true;
                continue;
            }
            poll_changes({});
            auto* file = files_.find(pass_.front());
            pass_.pop_front();
            if (file == nullptr) continue;
            if (auto lines = take_turn(*file, piece_bytes); !lines.messages.empty() || lines.has_more) return lines;
        }
        return ReadLines{};
    }

    Result<bool> has_ended() const override {
        if (stop_ != Stop::done) return false;
        // Escape the message here, so that a file name containing a newline cannot inject a line that looks like our
        // own advice.
        if (auto error = files_.any_error()) return failure(ErrorCode::io_failed, printable(error->message()));
        if (auto error = unread_.unread_successor()) return failure(error->code, printable(error->message()));
        return true;
    }

    [[nodiscard]] std::uint64_t possible_losses() const override { return files_.losses(); }

private:
    enum class Stop { no, asked, reading, done };

    [[nodiscard]] const FileEntry& entry(std::uint64_t key) const { return state_.files.at(key); }
    [[nodiscard]] bool is_stopping() const { return stop_ != Stop::no; }

    // --- a pass ------------------------------------------------------------------------------------

    void scan() {
        files_.scan();
        unread_.check(2 * quiet_time);
        check_endings();
    }

    void check_endings() {
        endings_.check(false);
        files_.report_errors();
        poll_at_ =
            context_.now() + std::max<FollowTime::duration>(quiet_time, poll_time_per_file * files_.all().size());
    }

    void poll_changes(std::chrono::milliseconds wait) {
        if (stop_ == Stop::no) files_.wait(wait);
        else std::this_thread::sleep_for(std::min(wait, retry_time));
        if (stop_ == Stop::asked || (stop_ == Stop::no ? files_.is_scan_due() : files_.needs_scan())) {
            if (stop_ == Stop::asked) stop_ = Stop::reading;
            scan();
        } else if (stop_ == Stop::no && context_.now() >= poll_at_) {
            // Polling is needed because some file systems have no change notifications, and none reports mmap writes.
            files_.refresh_all();
            check_endings();
        }
    }

    void begin_pass(std::chrono::milliseconds wait) {
        const auto now = context_.now();
        auto until = now + wait;
        for (const auto& [key, file] : files_.all()) until = std::min(until, std::max(now, file.due_at));
        poll_changes(std::chrono::ceil<std::chrono::milliseconds>(until - now));
        const auto is_due = [soon = context_.now() + retry_time](const FollowedFile& file) {
            return file.due_at <= soon;
        };
        // A new file may reveal that an older one was rotated. The older file's partial line must then be sent first.
        const auto is_due_and_new = [&](const FollowedFile& file) { return is_due(file) && files_.is_new(file); };
        if (std::ranges::any_of(files_.all() | std::views::values, is_due_and_new)) check_endings();
        for (const auto& [key, file] : files_.all()) {
            if (is_due(file)) pass_.push_back(key);
        }
        std::ranges::sort(pass_, [&](std::uint64_t one, std::uint64_t other) {
            return files_.is_read_earlier(files_.all().at(one), files_.all().at(other));
        });
    }

    void try_to_end() {
        const auto has_work = [&](const FollowedFile& file) {
            return file.due_at != never && !files_.has_error(file.key) && !needs_skipping(entry(file.key));
        };
        const auto is_busy = [&] {
            return files_.needs_scan() || !state_.batches.empty() ||
                   std::ranges::any_of(files_.all() | std::views::values, has_work);
        };
        if (is_busy()) return;
        if (!endings_.check(true)) stop_ = Stop::asked;
        if (stop_ == Stop::asked || is_busy()) return;
        unread_.check({});
        for (const auto& [key, file] : files_.all()) {
            if (!files_.has_error(key) && endings_.has_partial_line(file))
                context_.warn(file.name() + ": the last line is incomplete and was not sent");
        }
        stop_ = Stop::done;
    }

    // --- a turn ------------------------------------------------------------------------------------

    ReadLines take_turn(FollowedFile& file, std::size_t piece_bytes) {
        // To save memory, only one file at a time keeps a read buffer.
        if (auto* last = files_.find(std::exchange(last_read_, file.key));
            last != nullptr && last != &file && last->reader)
            last->reader->release_buffer();
        ReadLines lines;
        file.holds_back = true;
        const auto turn = work_on(file, piece_bytes, lines);
        if (!turn) {
            files_.set_error(file, turn.error());
            return {};
        }
        files_.forget_error(file.key);
        file.due_at = *turn == Turn::done ? never : *turn == Turn::more ? FollowTime{} : context_.now() + retry_time;
        if (*turn == Turn::done) file.holds_back = false;
        lines.has_more = *turn == Turn::more;
        return lines;
    }

    Result<Turn> work_on(FollowedFile& file, std::size_t piece_bytes, ReadLines& lines) {
        if (is_stopping() && files_.is_new(file)) files_.refresh(file);  // the file may be a copy in progress
        if (ANEL_TRY(files_.open(file))) {
            ANEL_TRY(files_.measure(file));
            file.holds_back = files_.phase_of(file) != FilePhase::measuring;
            if (files_.needs_scan()) return Turn::more;
        }
        const auto turn = ANEL_TRY(advance_phase(file, piece_bytes));
        if (files_.phase_of(file) != FilePhase::reading) return turn;
        return read(file, piece_bytes, lines);
    }

    /// Performs one step of the phases that precede reading.
    Result<Turn> advance_phase(FollowedFile& file, std::size_t piece_bytes) {
        switch (files_.phase_of(file)) {
            case FilePhase::closed: return Turn::wait;
            case FilePhase::skipping: return skip(file);
            case FilePhase::matching: return match(file, piece_bytes);
            case FilePhase::verifying: return verify(file);
            case FilePhase::duplicate:
            case FilePhase::unchanged: return Turn::done;
            case FilePhase::measuring:
            case FilePhase::reading: break;
        }
        return Turn::more;
    }

    /// Searches for the file's original, once the file has enough data and the older files have been read.
    Result<Turn> match(FollowedFile& file, std::size_t piece_bytes) {
        const auto& known = entry(file.key);
        if (file.text_bytes == 0) return Turn::done;
        if (is_held_back(file)) return Turn::wait;
        ANEL_TRY(origins_.refuse_shredded(file));
        if (!file.search.reader || known.fingerprint.marks.empty()) ANEL_TRY(files_.check_first_lines(file));
        if (files_.needs_scan()) return Turn::more;
        if (known.is_copy && !known.is_archive && file.text_bytes == known.counted.bytes) return Turn::done;
        // A partial first line is not enough to identify a file.
        if (known.fingerprint.marks.empty() && !known.is_archive &&
            file.text_bytes <= std::min(piece_bytes, first_lines_bytes)) {
            const auto action = endings_.partial_line_action(file, is_stopping());
            if (action != PartialLine::send) return turn_without_sending(action);
        }
        return origins_.search(file, is_stopping());
    }

    /// Returns whether a new file must wait for older files of its series. It does not wait for a file that was still
    /// growing more than a second after the new file first had data, because the two are being written concurrently.
    bool is_held_back(const FollowedFile& file) {
        return std::ranges::any_of(files_.all() | std::views::values, [&](const FollowedFile& other) {
            if (!other.holds_back || &other == &file || other.series != file.series || entry(other.key).is_overwritten)
                return false;
            if (files_.is_new(other)) return files_.is_read_earlier(other, file);
            return other.file.role != Role::live && !needs_skipping(entry(other.key)) &&
                   other.changed_at <= file.text_since + quiet_time;
        });
    }

    /// Verifies that a known file still starts with the data that was sent from it.
    Result<Turn> verify(FollowedFile& file) {
        if (state_.has_batch_of(file.key)) return Turn::wait;
        auto& reader = file.search.reader;
        if (!reader) reader = ANEL_TRY(files_.text_of(file));
        const auto bytes = entry(file.key).position_bytes();
        const bool has_all = ANEL_TRY(reader->skip_to(std::min(bytes, reader->position().bytes + turn_bytes)));
        if (has_all && reader->position().bytes < bytes) return Turn::more;
        if (has_all && ANEL_TRY(reader->pass_counted(entry(file.key)))) files_.start_reading(file, std::move(*reader));
        else files_.mark_overwritten(file);
        return Turn::more;
    }

    /// Skips a file that was rotated before the first run, by hashing its data and recording it as already sent.
    /// Nothing is recorded for an empty or corrupt file.
    Result<Turn> skip(FollowedFile& file) {
        auto& reader = file.search.reader;
        if (!reader)
            reader = files_.text_of(file)
                         .transform([](LineReader text) { return std::optional{std::move(text)}; })
                         .value_or(std::nullopt);
        if (reader) reader->limit_to(std::min(file.text_bytes, entry(file.key).closed.bytes));
        const auto has_more = reader ? reader->pass_bytes(reader->position().bytes + turn_bytes) : Result<bool>{false};
        if (has_more == true) return Turn::more;
        auto& skipped = state_.files.change(file.key);
        if (reader && has_more && !reader->is_partial_archive()) {
            skipped.counted = reader->position();
            skipped.fingerprint = reader->fingerprint();
        }
        skipped.is_skipped = skipped.has_position();
        file.search = {};
        return skipped.closed == file.file.stamp ? Turn::done : Turn::more;
    }

    /// Reads the file's next batch into `lines`.
    Result<Turn> read(FollowedFile& file, std::size_t piece_bytes, ReadLines& lines) {
        auto& reader = *file.reader;
        const auto prefix = options_.with_filename ? filename_prefix(file.name(), piece_bytes) : "";
        const bool is_cut_off = ANEL_TRY(reader.fill_without_zeros(file.text_bytes));
        if (reader.changed()) {
            files_.mark_overwritten(file);
            return Turn::more;
        }
        lines = ANEL_TRY(reader.take(piece_bytes, prefix));
        if (lines.messages.empty() && !is_cut_off && !reader.at_end()) {
            file.holds_back = file.text_bytes < reader.position().bytes + huge_bytes;
            return Turn::more;
        }
        if (lines.messages.empty()) {
            if (reader.rest().empty() || (reader.at_end() && reader.is_partial_archive())) return Turn::done;
            const auto action = is_cut_off ? PartialLine::send : endings_.partial_line_action(file, is_stopping());
            if (action != PartialLine::send) return turn_without_sending(action);
            context_.warn(
                std::format("{}: line {} is cut short because {}. Each part is sent as a separate message", file.name(),
                            reader.position().lines + 1,
                            is_cut_off ? "it is followed by NUL bytes" : "the file ends in the middle of it"));
            lines = ANEL_TRY(reader.take_rest(piece_bytes, prefix));
        }
        record_batch(file, lines.batch);
        // Stop at the file size that we last measured. Otherwise, we would never finish a file that grows faster than
        // we can send it.
        const bool is_through =
            reader.is_archive() ? reader.at_end() && reader.rest().empty() : reader.position().bytes >= file.text_bytes;
        return is_through ? Turn::done : Turn::more;
    }

    void record_batch(FollowedFile& file, SavedBatch& batch) {
        batch.file = file.key;
        auto& changed = state_.files.change(file.key);
        if (file.reader->fingerprint().marks.size() > changed.fingerprint.marks.size())
            changed.fingerprint = file.reader->fingerprint();
        changed.finished = false;
        if (batch.end.bytes > changed.seen_bytes) files_.record_size(file.key, batch.end.bytes);
        if (changed.is_archive || batch.end.bytes <= file.text_bytes) return;
        file.text_bytes = batch.end.bytes;
        file.changed_at = context_.now();
    }

    const SendOptions& options_;
    SendState& state_;
    FollowContext context_;
    LogFiles files_{options_, state_, context_};
    Origins origins_{files_, options_, state_, context_};
    Endings endings_{files_, state_, context_};
    UnreadFiles unread_{files_, state_, context_};
    std::deque<std::uint64_t> pass_;  ///< keys of the files still waiting for a turn in this pass
    std::uint64_t last_read_ = 0;     ///< the key of the file that had the last turn
    FollowTime poll_at_{};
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
            std::format(
                "--follow {}: expected a regular file, or a pattern such as 'logs/*.log'; for a pipe use --resume",
                name));
    }
    auto follower = std::make_unique<LogFollower>(options, state, std::move(context));
    ANEL_TRY(follower->begin());
    return follower;
}

}  // namespace anel::command
