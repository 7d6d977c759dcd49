// docs/internals/decisions/0051 explains how a restarted producer determines exactly how many of its messages were stored.
#include "anel/producer.hpp"

#include <deque>
#include <format>

#include "client/src/clock.hpp"
#include "client/src/fork_guard.hpp"
#include "client/src/key.hpp"
#include "client/src/producer_state.hpp"
#include "client/src/shell.hpp"
#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/text/plural.hpp"

namespace anel::client {
namespace {

using Done = std::expected<void, ClientError>;

/// The maximum number of unfinished attempts to take over the session that are kept in the saved state. Such an attempt
/// can still succeed later if its hello is queued on a frozen node.
constexpr std::size_t tried_instances_max = 8;

std::unexpected<ClientError> producer_error(Code code, std::string text) {
    return std::unexpected{ClientError{code, std::move(text)}};
}

}  // namespace

class Producer::Body : public ForkGuard {
public:
    Body(Options options, ProducerOptions given) : options_{std::move(options)}, given_{std::move(given)} {
        if (const auto planned = plan_probes(); !planned) failure = planned.error();
    }

    /// Checks that one of this producer's earlier instances still owns the session, by sending a hello for each. Then
    /// takes over the session with a new instance.
    std::expected<std::uint64_t, ClientError> resume(std::chrono::milliseconds timeout) {
        if (is_inherited()) return std::unexpected{ForkGuard::error()};
        const auto deadline = deadline_after(timeout);
        while (!failure && !next_number) {
            if (shell) ANEL_TRY(shell->wait_for_welcome(time_until(deadline)));
            const auto done = !shell ? connect() : probes_.empty() ? on_takeover() : on_probe();
            if (done) continue;
            failure = done.error();
            shell.reset();
        }
        if (failure) return std::unexpected{*failure};
        return state_.count;
    }

    [[nodiscard]] Progress progress() const {
        if (!is_running()) return {.last_sequence = {}, .state = given_.state};
        const auto session = shell->session_state();
        auto state = state_;
        state.count += session.durable.value - state.last.value;
        state.last = session.durable;
        state.cursor = session.cursor;
        state.former_ledgers = session.former_ledgers;
        return {state.count, state.cursor.sequence, to_text(state)};
    }

    [[nodiscard]] bool is_running() const { return next_number && !is_inherited(); }

    [[nodiscard]] std::optional<ClientError> ended() const {
        if (is_inherited()) return ForkGuard::error();
        return next_number ? shell->session_state().ended : failure;
    }

    [[nodiscard]] ClientError why_not_running() const {
        return ended().value_or(ClientError{Code::closed, "resume() has not succeeded yet"});
    }

    ProcessLocal<Shell> shell{nullptr, nullptr};
    std::optional<std::uint64_t> next_number;  ///< unset until resume() succeeds
    std::optional<ClientError> failure;        ///< the permanent error from resume(), if any

private:
    [[nodiscard]] bool is_first_run() const { return state_.instance == Instance{}; }

    /// Lists the instances to probe, oldest first. The order matters because a delayed hello may transfer the session
    /// to a newer instance while we are probing.
    Done plan_probes() {
        state_ = ANEL_TRY(parse_producer_state(given_.state));
        if (state_.is_stale()) return stale_error();
        if (state_.is_reset) return {};
        // The first run probes with a random instance, just to find out whether a session exists.
        probes_.push_back(is_first_run() ? Instance{random_number()} : state_.instance);
        probes_.insert(probes_.end(), state_.tried.begin(), state_.tried.end());
        return {};
    }

    Done connect() {
        ANEL_TRY(check_max_count());  // fail before connecting if the saved count already exceeds `max_count`
        Claim claim{.cursor = state_.cursor, .former_ledgers = state_.former_ledgers};
        if (probes_.empty()) {
            claim.purpose = Claim::Purpose::take_over;
            claim.instance = {random_number()};
            if (state_.tried.size() >= tried_instances_max) state_.tried.erase(state_.tried.begin());
            state_.tried.push_back(claim.instance);
            ANEL_TRY(save());
        } else {
            claim.instance = probes_.front();
            if (claim.instance == state_.instance) claim.session_epoch = state_.session_epoch;
        }
        auto started = Shell::start(options_, claim);
        if (!started) return producer_error(Code::cannot_start, started.error().message());
        shell = std::move(*started);
        return {};
    }

    Done on_probe() {
        const auto session = std::exchange(shell, nullptr)->session_state();
        probes_.pop_front();
        if (!session.welcomed) {
            if (session.ended->code == Code::conflict && !probes_.empty()) return {};
            if (session.ended->code != Code::session_retired || !is_first_run()) return std::unexpected{*session.ended};
        }
        probes_.clear();
        return advance_to(session);
    }

    Done on_takeover() {
        const auto session = shell->session_state();
        if (!session.welcomed) return std::unexpected{*session.ended};
        // More of the previous run's messages may have been written since the probe.
        ANEL_TRY(advance_to(session));
        state_.instance = state_.tried.back();
        state_.tried.pop_back();
        state_.session_epoch = session.session_epoch;
        state_.is_reset = false;
        ANEL_TRY(save());
        next_number = state_.count + 1;
        return {};
    }

    Done advance_to(const SessionState& session) {
        if (!state_.is_reset) {
            if (session.durable < state_.last) {
                return producer_error(
                    Code::other_history,
                    std::format("the ledger is missing the last {} acked to client id '{}'",
                                plural(state_.last.value - session.durable.value, "message"), options_.client_id));
            }
            if (is_first_run() && session.durable.value > 0)
                return producer_error(Code::conflict, "another process has pushed under this client id");
            state_.count += session.durable.value - state_.last.value;
            ANEL_TRY(check_max_count());
        }
        state_.last = session.durable;
        state_.cursor = session.cursor;
        state_.former_ledgers = session.former_ledgers;
        return {};
    }

    /// Fails with `state_stale` if the ring has more than `max_count` messages, and saves that failure in the state. If
    /// the failure were not saved, a program with outdated data could add new messages until the check passed. Those
    /// messages would then be skipped as already sent.
    Done check_max_count() {
        if (state_.is_reset || !given_.max_count || state_.count <= *given_.max_count) return {};
        state_ = {.count = state_.count};
        auto error = stale_error();
        if (const auto saved = save(); !saved) {
            error.error().text += std::format(" (this error could not be stored: {})", saved.error().text);
        }
        return error;
    }

    [[nodiscard]] std::unexpected<ClientError> stale_error() const {
        return producer_error(
            Code::state_stale,
            std::format("the ring has acked {} of client id '{}', more than the application has produced, so the "
                        "application's data is an old copy. To continue, save Producer::state_at(count) as its state",
                        plural(state_.count, "message"), options_.client_id));
    }

    Done save() {
        given_.state = to_text(state_);
        // Set the failure first, so that the producer cannot continue if the callback throws.
        failure = {Code::state_not_saved, "save_state threw an exception"};
        const auto saved = given_.save_state(given_.state);
        failure.reset();
        return saved ? Done{} : producer_error(Code::state_not_saved, saved.error());
    }

    Options options_;
    ProducerOptions given_;
    ProducerState state_;          ///< constant once resume() has succeeded
    std::deque<Instance> probes_;  ///< instances that may own the session and have not been probed yet
};

Expected<Producer> Producer::open(Options options, ProducerOptions producer_options) {
    if (options.client_id.empty() || !producer_options.save_state)
        return producer_error(Code::cannot_start, "a producer needs a client id, and a function that saves its state");
    ANEL_TRY(check(options).transform_error(cannot_start));
    if (options.key_file) ANEL_TRY(read_key(*options.key_file).transform_error(cannot_start));
    return Producer{make_process_local<Body>(std::move(options), std::move(producer_options))};
}

Producer::Producer(ProcessLocal<Body> body) : body_{std::move(body)} {}

std::string Producer::state_at(std::uint64_t count) { return to_text(ProducerState{.count = count, .is_reset = true}); }

std::expected<std::uint64_t, ClientError> Producer::resume(std::chrono::milliseconds timeout) {
    return body_->resume(timeout);
}

std::expected<Ordinal, Refused> Producer::post(std::uint64_t number, std::string_view payload, Timestamp timestamp) {
    return post(number, {&payload, 1}, timestamp).transform([](Taken taken) { return taken.last; });
}

std::expected<Taken, Refused> Producer::post(std::uint64_t first, std::span<const std::string_view> payloads,
                                             Timestamp timestamp) {
    auto& next = body_->next_number;
    if (!body_->is_running()) return std::unexpected{Refused{body_->why_not_running()}};
    if (first != *next)
        return std::unexpected{
            Refused{Code::out_of_order, std::format("expected message {}, but got {}", *next, first)}};
    const auto taken = ANEL_TRY(body_->shell->push(payloads, timestamp, {}));
    *next += taken.count();
    return taken;
}

bool Producer::wait_for_capacity(std::chrono::milliseconds timeout) {
    return !body_->next_number || body_->shell->wait_for_capacity(timeout);
}

Done Producer::flush(std::chrono::milliseconds timeout) {
    if (!body_->next_number) return std::unexpected{body_->why_not_running()};
    ANEL_TRY(body_->shell->flush(timeout));
    if (const auto error = ended()) return std::unexpected{*error};
    return {};
}

bool Producer::close(std::chrono::milliseconds timeout) {
    const bool is_flushed = flush(timeout).has_value();
    if (body_->shell) (void)body_->shell->close(std::chrono::milliseconds{0}, OnClose::keep_session);
    return is_flushed;
}

Progress Producer::progress() const { return body_->progress(); }

std::size_t Producer::max_message_bytes() const {
    return body_->next_number ? body_->shell->session_state().message_bytes : 0;
}

std::optional<ClientError> Producer::ended() const { return body_->ended(); }

std::optional<ClientError> Producer::last_error() const { return body_->shell ? body_->shell->last_error() : ended(); }

}  // namespace anel::client
