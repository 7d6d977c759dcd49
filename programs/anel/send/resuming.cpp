// `anel send --resume` and `--follow`: records each batch of the source in the state file, and then pushes it.
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <format>
#include <optional>
#include <print>
#include <utility>

#include "anel/error.hpp"
#include "anel/producer.hpp"
#include "client/src/checks.hpp"
#include "client/src/producer_state.hpp"
#include "common/os/clock.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/send/ack_timeout.hpp"
#include "programs/anel/send/follow/follower.hpp"
#include "programs/anel/send/line_source.hpp"
#include "programs/anel/send/lost_lines.hpp"
#include "programs/anel/send/options.hpp"
#include "programs/anel/send/state.hpp"
#include "programs/anel/send/summary.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

// Turns producer errors into messages for users of `anel send --resume` and `--follow`.

using client::Code;

constexpr auto at_any_line =
    "--restart-at N resumes at line N (anel read -n 20 shows the ring's latest messages); --restart-at 1 sends all "
    "lines";

std::string restart_choices(const SendState& state) {
    const auto open = state.saved_count() - state.durable;
    const auto doubled = open == 0 ? "" : std::format(", and may store up to {} of them twice", open);
    return std::format(
        "--restart-at acked resumes after the last acknowledged line in the state file, without resending lines that "
        "the ring has lost{}; {}",
        doubled, at_any_line);
}

/// After the ring has lost data, takes the session over, and returns a producer's state that counts the messages that are
/// left. Returns nothing if that cannot be determined.
std::optional<std::string> state_in_ring(const SendState& state, const SendOptions& options) {
    const auto before = client::parse_producer_state(state.producer);
    const auto wanted = client_options(options);
    if (!before || !wanted) return std::nullopt;
    const auto forget = [](const std::string&) { return std::expected<void, std::string>{}; };
    const client::ProducerState reset{
        .is_reset = true, .cursor = {before->cursor.ledger, {}}, .former_ledgers = before->former_ledgers};
    auto asking = client::Producer::open(*wanted, {client::to_text(reset), forget});
    const std::chrono::duration<double> timeout{std::clamp(options.timeout_s, 5.0, 3600.0)};
    if (!asking || !asking->resume(std::chrono::ceil<std::chrono::milliseconds>(timeout))) return std::nullopt;
    auto after = client::parse_producer_state(asking->progress().state).value_or(*before);
    if (before->count + after.last.value > state.saved_count() + before->last.value) return std::nullopt;
    after.count = std::max(before->count + after.last.value, before->last.value) - before->last.value;
    return client::to_text(after);
}

/// Suggests how to resend the lost lines. If long lines were split, the suggested line is slightly too early.
std::string resend_hint(const SendState& state, const SendOptions& options, std::uint64_t count) {
    std::vector<std::uint64_t> sources;  // files that may contain the lost lines
    for (const auto& [key, file] : state.files.all()) {
        if (!file.is_copy && !file.is_skipped && !file.finished && state.durable_lines(key) > 0) sources.push_back(key);
    }
    const auto lost = state.durable - std::min(state.durable, count);
    const auto lines = sources.size() == 1 ? state.durable_lines(sources.front()) : 0;
    if (lost == 0) return {};
    if (lost > lines && !options.resume) {
        return std::format(
            "the ring is missing the last {} from several files, so send those with anel send --file first; then ",
            plural(lost, "line"));
    }
    const auto where =
        options.resume ? "" : std::format(", unless {} has been rotated since", state.files.at(sources.front()).name);
    return std::format("--restart-at {} sends the {} again, and all later lines{}; ", lines - std::min(lines, lost) + 1,
                       plural(lost, "lost line"), where);
}

std::unexpected<Error> refuse_loss(const std::string& why, const std::string& best, const std::string& ways) {
    auto refusal = refuse_to_guess("lost: " + why, best, ways);
    refusal.error().code = ErrorCode::modified_externally;
    return refusal;
}

/// Explains the error and how to recover. Returns `bad_configuration` if the sender cannot determine which lines are
/// stored, and `modified_externally` if acknowledged lines were lost.
std::unexpected<Error> explain(const client::ClientError& error, const SendState& state, const StateFile& file) {
    if (error.code == Code::other_history) return refuse_loss(error.text, "", restart_choices(state));
    if (error.code == Code::session_retired) {
        return refuse_to_guess(std::format("the ring no longer has a session for client id '{}': the session was idle "
                                           "for too long, or a backup was restored",
                                           state.client_id),
                               "", restart_choices(state));
    }
    if (error.code == Code::state_stale) {
        return refuse_to_guess(
            std::format(
                "state file {} is an old copy: the ring has more messages from client id '{}' than the file records",
                file.name(), state.client_id),
            "use the newest state file", at_any_line);
    }
    if (error.code == Code::conflict && state.runs == 0) {
        return refuse_to_guess(
            std::format("the ring has a session for client id '{}', but the state file {} has no record of it ({})",
                        state.client_id, file.name(), error.text),
            "pass the state file from the earlier runs with --state, or use another --id", at_any_line);
    }
    if (error.code == Code::conflict) {
        return refuse_to_guess(
            std::format("another process has used client id '{}' since the state file {} was written, or "
                        "that file or the ledger is an old copy ({})",
                        state.client_id, file.name(), error.text),
            "give that process another --id, and use the newest state file", restart_choices(state));
    }
    if (error.code == Code::state_newer || error.code == Code::state_damaged)
        return failure(ErrorCode::bad_configuration, std::format("state file {}: {}", file.name(), error.text));
    if (error.code == Code::cannot_start) return failure(ErrorCode::bad_configuration, error.text);
    return failure(ErrorCode::io_failed, error.code == Code::state_not_saved ? error.text : to_text(error));
}

using client::Code;

/// Limits the number of unacknowledged batches, because every line of the state file lists all of them.
constexpr std::size_t open_batches_max = 16;
constexpr std::chrono::milliseconds ring_wait{100};
/// How long to wait for input before checking for signals and recording acks.
constexpr std::chrono::milliseconds wait_while_idle{250};
constexpr std::chrono::milliseconds wait_before_acks{50};
constexpr double warn_after_s = 5;
/// How long `--resume` waits for acks after a signal. `--follow` reserves up to this much of its grace period for acks.
constexpr double time_for_acks_s = 2;

/// Returns the state for a first run.
SendState fresh_state(const SendOptions& options) {
    const auto source =
        std::format("{}{}", options.resume ? "--resume" : "--follow", options.split_at_nul ? " -z" : "");
    return {.client_id = escaped_for_state(options.id), .source = source};
}

Result<std::filesystem::path> state_path(const SendOptions& options) {
    return options.state.empty() ? default_state_path(options.id) : std::filesystem::path{options.state};
}

/// Returns the state to start from, or `bad_configuration` if the saved state belongs to a different kind of source.
Result<SendState> initial_state(const SendOptions& options, const std::string& file, std::optional<SendState> saved) {
    const auto fresh = fresh_state(options);
    auto state = std::move(saved).value_or(fresh);
    if (state.source == fresh.source) return state;
    if (!state.is_unused()) {
        return refuse_to_guess(
            std::format("client id '{}' was last used with {}, not with {}, according to the state file {}",
                        state.client_id, state.source, fresh.source, file),
            "give each source its own --id",
            "--restart-at 1 sends all of this source; --restart-at N resumes at line N");
    }
    state.source = fresh.source;
    state.names.clear();
    state.files = {};
    return state;
}

/// `--restart-at` only updates the state and exits. Because it sends nothing, users cannot accidentally leave the
/// option in a script, where it would reset the position on every run.
Result<void> restart_at(const SendOptions& options, StateFile& file, const std::optional<SendState>& saved) {
    const auto producer = client::parse_producer_state(saved ? saved->producer : "");
    if (!producer && producer.error().code == client::Code::state_newer) {
        return failure(ErrorCode::bad_configuration, std::format("{}: {}", file.name(), producer.error().text));
    }
    auto state = fresh_state(options);
    if (options.restart_at != "acked") {
        const auto line = parse_number(options.restart_at);
        if (!line || *line == 0)
            return failure(ErrorCode::bad_configuration,
                           "--restart-at must be 'acked' or a line number, starting at 1");
        state.skip_lines = *line - 1;
        // Record now which file the line number refers to, because the log may be rotated before the next run.
        if (!options.resume) ANEL_TRY(open_follower(options, state, {.state_file = file.name()}));
    } else if (saved && saved->source == state.source && (saved->runs > 0 || saved->restarts)) {
        state = *saved;
        state.history.clear();  // the ring may lack some of those messages
    } else {
        return failure(
            ErrorCode::bad_configuration,
            std::format("--restart-at acked: the state file {} records no acks for this source", file.name()));
    }
    state.producer = client::Producer::state_at(state.durable);
    state.restarts = true;
    ANEL_TRY(file.save(state));
    if (!options.quiet)
        print_send_notice("saved the new position; nothing was sent. Now run the command without --restart-at");
    return {};
}

class ResumingSender {
public:
    ResumingSender(const SendOptions& options, StateFile& file, SendState& state, LineSource& source)
        : options_{options}, file_{file}, state_{state}, source_{source} {}

    /// Returns the exit status.
    int run() {
        if (const auto started = start(); !started) {
            const auto code = started.error().code;
            if (code == ErrorCode::bad_configuration) return fail("send", started.error());
            return fail("send", started.error(),
                        code == ErrorCode::modified_externally ? exit_send_unknown : exit_send_refused);
        }
        Result<void> pushed;
        Result<void> restarted;
        do {
            pushed = push_all();
            await_acks();
        } while (pushed && has_met_restore() && (restarted = start()));
        const auto finished = restarted ? finish() : restarted;
        print_summary();
        int code = source_.possible_losses() > 0 ? exit_send_unknown : exit_success;
        if (!pushed) code = fail("send", pushed.error(), std::max(code, exit_send_refused));
        if (!finished) code = fail("send", finished.error(), exit_send_unknown);
        return code;
    }

private:
    using Clock = std::chrono::steady_clock;

    [[nodiscard]] bool has_met_restore() const {
        return producer_ && producer_->ended() && producer_->ended()->code == Code::other_history;
    }

    /// Connects, and sends what the ring has lost. It runs again if the ring is restored meanwhile.
    Result<void> start() {
        std::uint64_t count = ANEL_TRY(resume());
        if (!has_started_) {
            state_.settle(std::max(count, state_.durable));
            state_.drop_batches();
            first_ = count;
        }
        piece_bytes_ = producer_->max_message_bytes();
        first_ = std::min(first_, count);
        if (count < state_.saved_count()) ANEL_TRY(send_lost_lines(count));
        if (std::exchange(has_started_, true)) return {};
        ANEL_TRY(source_.catch_up());
        state_.restarts = false;
        ++state_.runs;
        record_acks();
        return file_.save(state_);
    }

    Result<void> open_producer() {
        const auto save = [this](const std::string& producer_state) {
            state_.producer = producer_state;
            return file_.save(state_).transform_error(&Error::message);
        };
        if (producer_) (void)producer_->close({});
        auto wanted = ANEL_TRY(client_options(options_));
        auto opened = client::Producer::open(std::move(wanted), {state_.producer, save, state_.saved_count()});
        if (!opened) return explain(opened.error(), state_, file_);
        producer_ = std::move(*opened);
        trust_count(*producer_);
        last_progress_ = Clock::now();
        return {};
    }

    Result<std::uint64_t> resume() {
        ANEL_TRY(open_producer());
        while (true) {
            ANEL_TRY(keep_up());
            const auto count = producer_->resume(wait_before_acks);
            if (count) return *count;
            if (const auto left = has_met_restore() ? state_in_ring(state_, options_) : std::nullopt) {
                state_.producer = *left;
                ANEL_TRY(open_producer());
            } else if (count.error().code != Code::timeout) {
                return explain(count.error(), state_, file_);
            }
            if (must_stop_reading() || gives_up())
                return failure(ErrorCode::unreachable, "nothing was sent" + why_stuck());
        }
    }

    /// Posts the messages after `count` again, under the same numbers.
    Result<void> send_lost_lines(std::uint64_t count) {
        const auto lost = state_.saved_count() - count;
        const auto refuse = [&](const std::string& why) {
            await_acks();
            static_cast<void>(file_.save(state_));  // the next run can also ask the ring again
            const bool was_pipe = has_started_ && options_.resume;
            return refuse_loss(std::format("the ring was restored without the last {}, and {}",
                                           plural(state_.saved_count() - count, "message"), why),
                               was_pipe ? "run the same command again, with the input from its first line" : "",
                               resend_hint(state_, options_, count) + restart_choices(state_));
        };
        LostLines lines{source_, state_, count, piece_bytes_, options_.with_filename};
        if (!lines.is_recorded()) return refuse("the state file does not reach back that far");
        for (bool has_warned = false; lines.has_more() && record_acks();) {
            const auto messages = lines.next();
            if (!messages) return refuse(messages.error().cause);
            if (!std::exchange(has_warned, true))
                print_send_notice(std::format("the ring was restored without the last {}; sending the lost lines again",
                                              plural(lost, "message")));
            while (!producer_->wait_for_capacity(ring_wait)) {
                if (must_stop_reading() || (record_acks() && gives_up()))
                    return failure(ErrorCode::unreachable,
                                   "stopped before all lost lines were sent again" + why_stuck());
            }
            ANEL_TRY(post(count + 1, std::vector<std::string_view>{messages->begin(), messages->end()}));
            count += messages->size();
        }
        if (const auto ended = producer_->ended()) return explain(*ended, state_, file_);
        return {};
    }

    /// The caller learns from record_acks() whether the producer has stopped.
    Result<void> post(std::uint64_t first, std::span<const std::string_view> messages) {
        const auto taken = producer_->post(first, messages, options_.timestamp.value_or(moment_now().wall_us));
        if ((taken && taken->count() == messages.size()) || producer_->ended()) return {};
        return failure(ErrorCode::too_large, "the current node has a lower message size limit than the first node");
    }

    Result<void> push_all() {
        for (bool saved_batches = false; record_acks();) {
            if (must_stop_reading()) {
                return failure(ErrorCode::io_failed,
                               "stopped before the end of the input; run the same command again to send the rest");
            }
            const bool has_capacity = state_.batches.size() < open_batches_max
                                          ? producer_->wait_for_capacity(ring_wait)
                                          : producer_->flush(ring_wait).has_value();
            if (record_acks() && acked_ < state_.saved_count() && gives_up())
                return failure(ErrorCode::unreachable, "stopped before the end of the input");
            if (!has_capacity) {
                ANEL_TRY(keep_up());
                continue;
            }
            const auto lines = ANEL_TRY(source_.next(piece_bytes_, saved_batches ? wait_before_acks : wait_while_idle));
            record_acks();
            const auto first = state_.saved_count() + 1;
            if (!lines.messages.empty()) state_.batches.push_back(lines.batch);
            ANEL_TRY(file_.save(state_));
            saved_batches = !state_.batches.empty();
            ANEL_TRY(post(first, lines.messages));
            if (ANEL_TRY(source_.has_ended())) return {};
        }
        return {};
    }

    bool must_stop_reading() {
        if (!signalled()) return false;
        if (!signalled_at_) {
            signalled_at_ = Clock::now();
            source_.stop();
        }
        return options_.resume || seconds_since(*signalled_at_) >=
                                      std::max(options_.grace_period_s - time_for_acks_s, options_.grace_period_s / 2);
    }

    void await_acks() {
        auto signal_seen = signalled_at_;
        const auto time_after_signal_s = options_.resume ? time_for_acks_s : options_.grace_period_s;
        while (!producer_->flush(ring_wait) && record_acks()) {
            if (signalled() && !signal_seen) signal_seen = Clock::now();
            if (signal_seen ? seconds_since(*signal_seen) >= time_after_signal_s : timeout_.has_expired(last_progress_))
                break;
        }
        record_acks();
    }

    /// Returns an error if any acks are missing.
    Result<void> finish() {
        const auto ended = producer_->ended();
        const auto why = why_stuck();
        (void)producer_->close({});
        record_acks();
        ANEL_TRY(file_.save(state_));
        if (ended) return explain(*ended, state_, file_);
        if (acked_ == state_.saved_count()) return {};
        return failure(ErrorCode::unreachable,
                       std::format("no ack for {}{}", plural(state_.saved_count() - acked_, "message"), why),
                       Hint::on_own_line("run the same command again to send the remaining lines without duplicates"));
    }

    Result<void> keep_up() {
        source_.keep_up();
        return options_.resume ? Result<void>{} : file_.save(state_);
    }

    /// Copies the producer's progress into the state. Returns false if the producer has stopped.
    bool record_acks() {
        auto progress = producer_->progress();
        if (std::exchange(acked_, progress.count) < progress.count || acked_ == state_.saved_count()) {
            last_progress_ = Clock::now();
            if (std::exchange(has_warned_, false)) print_send_notice("the ring is responding again");
        }
        state_.settle(std::max(acked_, state_.durable));
        state_.producer = std::move(progress.state);
        last_sequence_ = progress.last_sequence;
        return !producer_->ended();
    }

    /// Called while waiting for the ring. `--follow` never gives up, but prints one warning per outage.
    bool gives_up() {
        if (options_.resume) return timeout_.has_expired(last_progress_);
        const auto waited = seconds_since(last_progress_);
        if (waited >= std::min(warn_after_s, options_.timeout_s) && !std::exchange(has_warned_, true))
            print_send_notice("waiting for the ring" + why_stuck());
        return false;
    }

    [[nodiscard]] std::string why_stuck() const {
        const auto error = producer_->last_error();
        if (!error) return "";
        if (error->code != Code::other_ledger) return ": " + to_text(*error);
        return ": " + to_text(*error) +
               ". To send this input to that ring instead, run this command once with --restart-at acked, or with "
               "--restart-at 1 to resend all lines";
    }

    static double seconds_since(Clock::time_point then) {
        return std::chrono::duration<double>(Clock::now() - then).count();
    }

    void print_summary() const {
        const auto durable = acked_ - std::min(acked_, first_);
        std::uint64_t lines = 0;
        std::uint64_t newest_ns = 0;
        for (const auto& [key, file] : state_.files.all()) {
            if (file.is_copy || file.is_skipped || state_.durable_lines(key) == 0 || file.started_ns < newest_ns)
                continue;
            lines = state_.durable_lines(key);
            newest_ns = file.started_ns;
        }
        if (state_.batches.empty() && source_.has_given_unterminated_line()) ++lines;
        if (options_.json) {
            Tally::Result result;
            result.durable = durable;
            if (durable != 0) result.last.sequence = last_sequence_;
            print_send_json(options_.id, result, seconds_since(begun_), lines, source_.possible_losses());
        } else if (!options_.quiet) {
            print_stored(durable, std::format("up to line {}", lines), seconds_since(begun_));
        }
    }

    const SendOptions& options_;
    StateFile& file_;
    SendState& state_;
    LineSource& source_;
    AckTimeout timeout_{options_, options_.resume && options_.file.empty() ? STDIN_FILENO : -1};
    std::optional<client::Producer> producer_;
    std::size_t piece_bytes_ = 0;
    Sequence last_sequence_;
    std::uint64_t first_ = 0;  ///< the message count at the start of this run, or after a restore if that is lower
    std::uint64_t acked_ = 0;  ///< less than the state's count while lost lines are sent again
    bool has_started_ = false;
    Clock::time_point begun_ = Clock::now();
    Clock::time_point last_progress_ = begun_;
    std::optional<Clock::time_point> signalled_at_;  ///< when a signal was noticed
    bool has_warned_ = false;
};

Result<int> send_rest(const SendOptions& options) {
    ANEL_TRY(client_options(options).and_then(client::check));
    auto file = ANEL_TRY(state_path(options).and_then(StateFile::open));
    auto saved = ANEL_TRY(read_state(file.name()));
    if (const auto id = escaped_for_state(options.id); saved && saved->client_id != id) {
        return failure(ErrorCode::bad_configuration, std::format("state file {} belongs to client id '{}', not '{}'",
                                                                 file.name(), saved->client_id, id));
    }
    if (!options.restart_at.empty()) return restart_at(options, file, saved).transform([] { return exit_success; });
    auto state = ANEL_TRY(initial_state(options, file.name(), std::move(saved)));
    catch_signals();
    const auto source = ANEL_TRY(options.resume ? open_one_source(options, state)
                                                : open_follower(options, state, {.state_file = file.name()}));
    return ResumingSender{options, file, state, *source}.run();
}

/// Implements `--dry-run` by simulating a run in which every batch is acknowledged immediately.
Result<int> print_dry_run(const SendOptions& options) {
    const auto path = options.id.empty() && options.state.empty() ? "" : ANEL_TRY(state_path(options)).string();
    auto saved = ANEL_TRY(read_state(path));
    auto state = ANEL_TRY(initial_state(options, path, std::move(saved)));
    state.drop_batches();
    const auto source = ANEL_TRY(open_follower(options, state, {.state_file = path}));
    ANEL_TRY(source->catch_up());
    source->stop();
    std::set<std::uint64_t> printed;
    for (bool has_ended = false; !has_ended; has_ended = ANEL_TRY(source->has_ended())) {
        const auto lines = ANEL_TRY(source->next(limits::ClientLimits{}.message_bytes, wait_before_acks));
        if (lines.messages.empty()) continue;
        const auto& file = state.files.at(lines.batch.file);
        if (printed.insert(lines.batch.file).second)
            std::print("{}: from line {}, byte {}\n", file.name, file.counted.lines + 1, lines.batch.begin);
        state.batches.push_back(lines.batch);
        state.settle(state.saved_count());
    }
    for (const auto& [key, file] : state.files.all()) {
        if (printed.contains(key) || file.finished || file.is_copy) continue;
        std::print("{}: from line {}, once it is written\n", file.name, file.counted.lines + 1);
    }
    return source->possible_losses() > 0 ? exit_send_unknown : exit_success;
}

}  // namespace

int send_resuming(const SendOptions& options) {
    const auto status = options.dry_run ? print_dry_run(options) : send_rest(options);
    return status ? *status : fail("send", status.error());
}

}  // namespace anel::command
