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

/// A restore may also take away only the session, or give it back to an earlier instance.
ClientError error_of(const SessionState& session) {
    const auto& error = *session.ended;
    const bool lacks_session = error.code == Code::conflict || error.code == Code::session_retired;
    if (!lacks_session || session.ledger == session.cursor.ledger) return error;
    return {Code::other_history, "the ring was restored to a time before this producer's last start"};
}

}  // namespace

class Producer::Body : public ForkGuard {
public:
    Body(Options options, ProducerOptions given) : options_{std::move(options)}, given_{std::move(given)} {
        if (report_)
            options_.on_settled = [this](Settled run) {
                run.first.value += repeated_;
                run.last.value += repeated_;
                report_(run);
            };
        if (const auto planned = plan_probes(); !planned) failure = planned.error();
    }

    Body(const Body&) = delete;
    Body& operator=(const Body&) = delete;
    ~Body() { shell.reset(); }  // its callback uses the other members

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
        if (!is_running() || state_.is_stale()) return {.last_sequence = {}, .state = given_.state};
        if (repeats_) return {state_.count, state_.cursor.sequence, to_text(state_)};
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
        if (failure || !next_number) return failure;
        const auto session = shell->session_state();
        return session.ended ? std::optional{error_of(session)} : std::nullopt;
    }

    std::expected<Taken, Refused> post(std::span<const std::string_view> payloads, Timestamp timestamp) {
        const Ordinal first{*next_number - resumed_at_};
        std::expected<void, Refused> done;
        for (; done && repeats_ && !payloads.empty(); payloads = payloads.subspan(1)) {
            done = make_room(patience()).transform_error([](const ClientError& error) {
                return error.code == Code::timeout ? Refused{Code::would_block, error.text} : Refused{error};
            });
            if (!repeats_) break;
            if (done) done = repeat(payloads.front());
        }
        if (done && !payloads.empty())
            done = shell->push(payloads, timestamp, {}).transform([&](Taken taken) { *next_number += taken.count(); });
        const Ordinal last{*next_number - resumed_at_ - 1};
        if (!done && (last < first || failure)) return std::unexpected{done.error()};
        return Taken{first, last};
    }

    /// Compares the posted messages if no more can be added to them.
    Done make_room(std::chrono::milliseconds timeout) { return must_compare() ? compare(timeout) : Done{}; }

    /// Waits until the messages that were posted again have been compared.
    Done compare(std::chrono::milliseconds timeout) {
        const auto deadline = deadline_after(timeout);
        if (is_inherited()) return {};
        while (repeats_ && !repeats_->posted.empty()) {
            if (const auto error = ended()) return std::unexpected{*error};
            if (!repeats_->asking) ANEL_TRY(ask());
            // Wake up now and then, because no node may be able to answer once the session has ended.
            const auto left = time_until(deadline);
            if (auto waited =
                    repeats_->asking->wait_for_welcome(std::min<std::chrono::milliseconds>(left, check_every));
                !waited) {
                if (left <= check_every) return waited;
            } else if (const auto taken = take_answer(); !taken) {
                failure = taken.error();
                (void)shell->close({}, OnClose::keep_session);
                return taken;
            }
        }
        return {};
    }

    [[nodiscard]] std::optional<ClientError> last_error() const {
        if (failure || !shell) return ended();
        return repeats_ && repeats_->asking ? repeats_->asking->last_error() : shell->last_error();
    }

    [[nodiscard]] ClientError why_not_running() const {
        return ended().value_or(ClientError{Code::closed, "resume() has not succeeded yet"});
    }

    ProcessLocal<Shell> shell{nullptr, nullptr};
    std::optional<std::uint64_t> next_number;  ///< unset until resume() succeeds
    std::optional<ClientError> failure;        ///< the permanent error from resume() or a comparison, if any
    bool trusts_count = false;

private:
    /// The messages that the ring has beyond the saved state, while the program posts them again.
    struct Repeats {
        static constexpr std::size_t batch_bytes = 256UZ * 1024;
        static constexpr std::size_t batch_messages = 16UZ * 1024;

        std::uint64_t last_number = 0;
        Sequence after;             ///< where the node goes on reading
        std::uint64_t checked = 0;  ///< the number of the last message that was seen in the log
        std::deque<std::string> posted{};
        std::size_t bytes = 0;
        ProcessLocal<Shell> asking{nullptr, nullptr};
    };

    static constexpr std::chrono::seconds check_every{1};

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
        ANEL_TRY(
            check_max_count(state_.count));  // fail before connecting if the saved count already exceeds `max_count`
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
            if (session.ended->code != Code::session_retired || !is_first_run())
                return std::unexpected{error_of(session)};
        }
        probes_.clear();
        return check(session);
    }

    Done on_takeover() {
        const auto session = shell->session_state();
        if (!session.welcomed) return std::unexpected{*session.ended};
        // More of the previous run's messages may have been written since the probe.
        ANEL_TRY(check(session));
        const auto count = count_in(session);
        if (count > state_.count && session.welcome_sequence && !trusts_count) {
            repeated_ = count - state_.count;
            repeats_.emplace(count, state_.cursor.sequence, state_.count);
        } else {
            ANEL_TRY(begin_sending(session));
        }
        resumed_at_ = state_.count;
        message_bytes_ = session.message_bytes;
        next_number = state_.count + 1;
        return {};
    }

    /// Until now, the state has named the earlier instance, whose session epoch tells where its messages begin.
    Done begin_sending(const SessionState& session) {
        state_.count = count_in(session);
        state_.last = session.durable;
        state_.instance = state_.tried.back();
        state_.tried.pop_back();
        state_.session_epoch = session.session_epoch;
        state_.is_reset = false;
        return save();
    }

    [[nodiscard]] std::uint64_t count_in(const SessionState& session) const {
        return state_.count + (state_.is_reset ? 0 : session.durable.value - state_.last.value);
    }

    Done check(const SessionState& session) {
        if (!state_.is_reset) {
            if (session.durable < state_.last) {
                return producer_error(
                    Code::other_history,
                    std::format("the ledger is missing the last {} acked to client id '{}'",
                                plural(state_.last.value - session.durable.value, "message"), options_.client_id));
            }
            if (is_first_run() && session.durable.value > 0)
                return producer_error(Code::conflict, "another process has pushed under this client id");
            ANEL_TRY(check_max_count(count_in(session)));
        }
        state_.cursor = session.cursor;
        state_.former_ledgers = session.former_ledgers;
        return {};
    }

    // --- comparing -------------------------------------------------------------------------------

    [[nodiscard]] std::chrono::milliseconds patience() const {
        using std::chrono::milliseconds;
        return options_.when_full == WhenFull::block ? milliseconds::max() : milliseconds{};
    }

    [[nodiscard]] bool must_compare() const {
        return repeats_ && (*next_number > repeats_->last_number || repeats_->bytes >= Repeats::batch_bytes ||
                            repeats_->posted.size() >= Repeats::batch_messages);
    }

    std::expected<void, Refused> repeat(std::string_view payload) {
        if (const auto error = ended()) return std::unexpected{Refused{*error}};
        if (payload.size() > message_bytes_)
            return std::unexpected{Refused{Code::too_large, std::format("the message has {} bytes; the limit is {}",
                                                                        payload.size(), message_bytes_)}};
        repeats_->posted.emplace_back(payload);
        repeats_->bytes += payload.size();
        ++*next_number;
        // A program that never blocks may wait for on_settled now, so give the node a moment even then.
        const auto moment = std::chrono::ceil<std::chrono::milliseconds>(options_.timing.answer_timeout);
        if (const auto done = make_room(std::max(patience(), moment)); !done && failure)
            return std::unexpected{Refused{*failure}};
        return {};
    }

    Done ask() {
        const auto session = shell->session_state();
        std::vector<Message> messages;
        for (std::size_t bytes = 0; const auto& payload : repeats_->posted) {
            if ((bytes += payload.size()) > 2 * Repeats::batch_bytes && !messages.empty()) break;
            messages.push_back({0, payload});
        }
        const CompareRequest request{options_.client_id,        state_.session_epoch, repeats_->after,
                                     *session.welcome_sequence, state_.last.next(),   session.durable};
        auto started = Shell::start(options_, Claim{.instance = {random_number()},
                                                    .cursor = session.cursor,
                                                    .former_ledgers = session.former_ledgers,
                                                    .comparison = Blob::of(encode_compare(request, messages))});
        if (!started) return producer_error(Code::cannot_start, started.error().message());
        repeats_->asking = std::move(*started);
        return {};
    }

    Done take_answer() {
        auto& repeats = *repeats_;
        const auto answer = std::exchange(repeats.asking, nullptr)->session_state();
        if (!answer.compared) return std::unexpected{*answer.ended};
        const auto& [client_id, passed, checked, after, differs] = *answer.compared;
        if (checked > 0) repeats.checked = state_.count + checked;
        if (differs) return fail_for_good({.count = state_.count + passed + 1, .last = {repeats.checked + 1}});
        const Ordinal first{state_.count - resumed_at_ + 1};
        for (auto left = passed; left > 0 && !repeats.posted.empty(); --left, repeats.posted.pop_front()) {
            repeats.bytes -= repeats.posted.front().size();
            ++state_.count;
            ++state_.last.value;
        }
        repeats.after = after;
        if (report_ && passed > 0) report_({first, {state_.count - resumed_at_}, Durable{std::nullopt, {}}});
        if (state_.count < repeats.last_number) return {};
        repeats_.reset();
        return begin_sending(shell->session_state());
    }

    // --- the state -------------------------------------------------------------------------------

    /// Fails with `state_stale` if the ring has more than `max_count` messages, and saves that failure in the state. If
    /// the failure were not saved, a program with outdated data could add new messages until the check passed. Those
    /// messages would then be skipped as already sent.
    Done check_max_count(std::uint64_t count) {
        if (state_.is_reset || !given_.max_count || count <= *given_.max_count) return {};
        return fail_for_good({.count = count});
    }

    /// @param stale  if it has `last`, message `count` has differed, and `last` is the first one that may be missing
    Done fail_for_good(ProducerState stale) {
        state_ = std::move(stale);
        auto error = stale_error();
        if (const auto saved = save(); !saved) {
            error.error().text += std::format(" (this error could not be stored: {})", saved.error().text);
        }
        return error;
    }

    [[nodiscard]] std::unexpected<ClientError> stale_error() const {
        if (state_.last.value > 0) {
            return producer_error(
                Code::state_stale,
                std::format(
                    "message {0} of client id '{1}' differs from the one in the ring, so the application's data is "
                    "an old copy. To send the messages after {2}, save Producer::state_at({2}) as its state",
                    state_.count, options_.client_id, state_.last.value - 1));
        }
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
    std::function<void(const Settled&)> report_ = options_.on_settled;
    ProducerState state_;  ///< constant once the producer sends messages
    std::optional<Repeats> repeats_;
    std::uint64_t resumed_at_ = 0;
    std::uint64_t repeated_ = 0;  ///< how many ordinals precede those of the session
    std::size_t message_bytes_ = 0;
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
    if (body_->failure) return std::unexpected{Refused{*body_->failure}};
    return body_->post(payloads, timestamp);
}

bool Producer::wait_for_capacity(std::chrono::milliseconds timeout) {
    if (!body_->next_number) return true;
    return body_->make_room(timeout) ? body_->shell->wait_for_capacity(timeout) : ended().has_value();
}

Done Producer::flush(std::chrono::milliseconds timeout) {
    if (!body_->next_number) return std::unexpected{body_->why_not_running()};
    const auto flushed = body_->compare(timeout).and_then([&] { return body_->shell->flush(timeout); });
    if (const auto error = ended()) return std::unexpected{*error};
    return flushed;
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

std::optional<ClientError> Producer::last_error() const { return body_->last_error(); }

void trust_count(Producer& producer) { producer.body_->trusts_count = true; }

}  // namespace anel::client
