// `anel send --resume` and `--follow`: notes each portion of the source in the state file, and then pushes it.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <utility>

#include "client/checks.hpp"
#include "client/producer.hpp"
#include "common/escape.hpp"
#include "common/lines.hpp"
#include "ring/command/commands.hpp"
#include "ring/command/send/line_source.hpp"
#include "ring/command/send/resume_errors.hpp"
#include "ring/command/send/summary.hpp"
#include "ring/daemon/clock.hpp"

namespace anel::command {
namespace {

using client::Code;

/// Each line of the state file has all portions without an ack, so their number has a limit.
constexpr std::size_t open_batches_max = 16;
constexpr std::chrono::milliseconds ring_wait{100};
/// How long it waits for the source before it looks for signals and notes acks. It does not look at the source then.
constexpr std::chrono::milliseconds wait_while_idle{250};
constexpr std::chrono::milliseconds wait_before_acks{50};
constexpr double warn_after_s = 5;
/// After a signal, a follower reads on for at most so long, and then every sender waits as long for its acks.
constexpr double time_after_signal_s = 2;

std::string escaped_for_state(std::string_view text) {
    std::string escaped;
    append_escaped(escaped, text);
    return escaped;
}

/// The state of a first run.
SendState fresh_state(const SendOptions& options) {
    const auto log = std::filesystem::path{options.follow}.filename().string();
    const auto source = (options.resume ? "--resume" : "--follow " + log) + (options.split_at_nul ? " -z" : "");
    return {.client_id = escaped_for_state(options.id), .source = escaped_for_state(source)};
}

/// `--restart-at` changes the state and sends nothing. So it cannot be left in a command that is run again and again.
Result<void> restart_at(const SendOptions& options, StateFile& file) {
    auto state = fresh_state(options);
    if (options.restart_at != "acked") {
        const auto line = parse_number(options.restart_at);
        if (!line || *line == 0)
            return failure(ErrorCode::bad_configuration,
                           "--restart-at: allowed: acked, or the number of a line, from 1");
        state.skip_lines = *line - 1;
        // This notes which file is meant, because the log may be rotated before the next run.
        if (!options.resume) ANEL_TRY(open_follower(options, state));
    } else if (file.saved() && file.saved()->source == state.source &&
               (file.saved()->runs > 0 || file.saved()->restarts)) {
        state = *file.saved();
    } else {
        return failure(ErrorCode::bad_configuration,
                       fmt::format("--restart-at acked: the state file {} knows no acks of this source", file.name()));
    }
    state.producer = client::Producer::state_at(state.durable);
    state.restarts = true;
    ANEL_TRY(file.save(state));
    if (!options.quiet) tell_sender("noted, and nothing was sent. Now run the command without --restart-at");
    return {};
}

class ResumingSender {
public:
    ResumingSender(const SendOptions& options, StateFile& file, SendState& state, LineSource& source)
        : options_{options}, file_{file}, state_{state}, source_{source} {}

    /// @return the exit code
    int run() {
        if (const auto started = start(); !started) {
            const auto code = started.error().code;
            if (code == ErrorCode::bad_configuration) return fail("send", started.error());
            return fail("send", started.error().message(),
                        code == ErrorCode::modified_externally ? exit_send_unknown : exit_send_refused);
        }
        const auto pushed = push_all();
        const auto finished = finish();
        print_summary();
        int code = source_.possible_losses() > 0 ? exit_send_unknown : exit_success;
        if (!pushed) code = fail("send", pushed.error().message(), std::max(code, exit_send_refused));
        if (!finished) code = fail("send", finished.error().message(), exit_send_unknown);
        return code;
    }

private:
    using Clock = std::chrono::steady_clock;

    Result<void> start() {
        const auto save = [this](const std::string& producer_state) {
            state_.producer = producer_state;
            return file_.save(state_).map_error(&Error::message);
        };
        producer_.emplace(ANEL_TRY(client_options(options_)),
                          client::ProducerOptions{state_.producer, save, state_.noted()});
        first_ = ANEL_TRY(resume());
        state_.settle(first_);
        ANEL_TRY(source_.catch_up());
        state_.count = first_;
        state_.batches.clear();
        state_.restarts = false;
        ++state_.runs;
        piece_bytes_ = producer_->max_message_bytes();
        record_acks();
        return file_.save(state_);
    }

    Result<std::uint64_t> resume() {
        while (true) {
            ANEL_TRY(keep_up());
            const auto count = producer_->resume(wait_before_acks);
            if (count) return *count;
            if (count.error().code != Code::timeout) return explain(count.error(), state_, file_);
            if (signalled() || gives_up()) return failure(ErrorCode::unreachable, "nothing was sent" + why_stuck());
        }
    }

    Result<void> push_all() {
        while (record_acks()) {
            if (must_stop_reading()) {
                return failure(ErrorCode::io_failed,
                               "stopped before the end of the input; the same command sends the rest");
            }
            const bool has_capacity = state_.batches.size() < open_batches_max
                                          ? producer_->wait_for_capacity(ring_wait)
                                          : producer_->flush(ring_wait).has_value();
            if (record_acks() && !state_.batches.empty() && gives_up())
                return failure(ErrorCode::unreachable, "stopped before the end of the input");
            if (!has_capacity) {
                ANEL_TRY(keep_up());
                continue;
            }
            const auto wait = file_.saved()->batches.empty() ? wait_while_idle : wait_before_acks;
            const auto lines = ANEL_TRY(source_.next(piece_bytes_, wait));
            if (!record_acks()) break;
            const auto first = state_.noted() + 1;
            if (!lines.messages.empty()) state_.batches.push_back(lines.batch);
            ANEL_TRY(file_.save(state_));
            const auto taken =
                producer_->post(first, lines.messages, options_.timestamp.value_or(moment_now().wall_us));
            if (!taken || *taken < lines.messages.size()) {
                if (producer_->ended()) break;
                return failure(ErrorCode::too_large, "a node takes only smaller messages than the first one did");
            }
            if (ANEL_TRY(source_.has_ended())) return {};
        }
        return {};
    }

    bool must_stop_reading() {
        if (!signalled()) return false;
        if (!reads_on_since_) reads_on_since_ = Clock::now();
        return options_.resume || seconds_since(*reads_on_since_) >= time_after_signal_s;
    }

    /// Waits for the last acks. An error says why some did not come.
    Result<void> finish() {
        std::optional<Clock::time_point> signal_seen;
        while (!producer_->flush(ring_wait) && record_acks()) {
            if (signalled() && !signal_seen) signal_seen = Clock::now();
            if (signal_seen ? seconds_since(*signal_seen) >= time_after_signal_s
                            : seconds_since(last_progress_) >= options_.timeout_s)
                break;
        }
        const auto ended = producer_->ended();
        const auto why = why_stuck();
        record_acks();
        ANEL_TRY(file_.save(state_));
        if (ended) return explain(*ended, state_, file_);
        if (state_.batches.empty()) return {};
        return failure(ErrorCode::unreachable,
                       fmt::format("{} messages have no ack{}\nwhat to do: run the same command again; it sends what "
                                   "is missing, exactly once",
                                   state_.noted() - state_.durable, why));
    }

    Result<void> keep_up() {
        ANEL_TRY(source_.keep_up());
        return options_.resume ? Result<void>{} : file_.save(state_);
    }

    /// @return whether the client can go on.
    bool record_acks() {
        auto progress = producer_->progress();
        if (progress.count > state_.durable || state_.batches.empty()) {
            last_progress_ = Clock::now();
            if (std::exchange(has_warned_, false)) tell_sender("the ring answers again");
        }
        state_.settle(progress.count);
        state_.producer = std::move(progress.state);
        last_sequence_ = progress.last_sequence;
        return !producer_->ended();
    }

    /// Called while the ring owes an answer. A follower never gives up. It says once that it waits.
    bool gives_up() {
        const auto waited = seconds_since(last_progress_);
        if (options_.resume) return waited >= options_.timeout_s;
        if (waited >= std::min(warn_after_s, options_.timeout_s) && !std::exchange(has_warned_, true))
            tell_sender("waiting for the ring" + why_stuck());
        return false;
    }

    [[nodiscard]] std::string why_stuck() const {
        const auto error = producer_->last_error();
        if (!error) return "";
        if (error->code != Code::other_ledger) return ": " + to_text(*error);
        return ": " + to_text(*error) +
               ". If the source is meant to go to that ring now, run this command once with --restart-at acked, or "
               "with --restart-at 1 for all its lines";
    }

    static double seconds_since(Clock::time_point then) {
        return std::chrono::duration<double>(Clock::now() - then).count();
    }

    void print_summary() const {
        const auto durable = state_.durable - first_;
        const auto lines = state_.files.empty() ? 0 : state_.durable_lines(state_.files.back());
        if (options_.json) {
            Tally::Result result;
            result.durable = durable;
            if (durable != 0) result.last.sequence = last_sequence_;
            print_send_json(options_.id, result, seconds_since(begun_), {lines, source_.possible_losses()});
        } else if (!options_.quiet) {
            fmt::print("{} durable, up to line {}, after {:.3f} s\n", durable, lines, seconds_since(begun_));
        }
    }

    const SendOptions& options_;
    StateFile& file_;
    SendState& state_;
    LineSource& source_;
    std::optional<client::Producer> producer_;
    std::size_t piece_bytes_ = 0;
    Sequence last_sequence_;
    std::uint64_t first_ = 0;  ///< the count with which this run began
    Clock::time_point begun_ = Clock::now();
    Clock::time_point last_progress_ = begun_;
    std::optional<Clock::time_point> reads_on_since_;  ///< when a signal was noticed
    bool has_warned_ = false;
};

Result<int> send_with_state(const SendOptions& options) {
    ANEL_TRY(client_options(options).and_then(client::check));
    const auto path =
        options.state.empty() ? ANEL_TRY(default_state_path(options.id)) : std::filesystem::path{options.state};
    auto file = ANEL_TRY(StateFile::open(path));
    const auto fresh = fresh_state(options);
    auto state = file.saved().value_or(fresh);
    if (state.client_id != fresh.client_id) {
        return failure(ErrorCode::bad_configuration, fmt::format("state file {} belongs to client id '{}', not '{}'",
                                                                 file.name(), state.client_id, fresh.client_id));
    }
    if (!options.restart_at.empty()) return restart_at(options, file).map([] { return exit_success; });
    const auto is_begun = [](const CountedFile& one) { return one.counted.bytes > 0; };
    const bool is_unused = state.noted() == 0 && !state.restarts && std::ranges::none_of(state.files, is_begun);
    if (state.source != fresh.source && is_unused) {
        // Nothing was sent, perhaps because the name of the log was mistyped.
        state.source = fresh.source;
        state.files.clear();
        state.looked = false;
    } else if (state.source != fresh.source) {
        return refuse_to_guess(fmt::format("client id '{}' has sent with {}, not with {}, as the state file {} says",
                                           state.client_id, state.source, fresh.source, file.name()),
                               "give each source its own --id",
                               "--restart-at 1 sends all of this source; --restart-at N goes on at line N");
    }
    catch_signals();
    const auto source = ANEL_TRY(options.resume ? open_one_source(options, state) : open_follower(options, state));
    return ResumingSender{options, file, state, *source}.run();
}

}  // namespace

int send_resuming(const SendOptions& options) {
    const auto code = send_with_state(options);
    return code ? *code : fail("send", code.error());
}

}  // namespace anel::command
