#include "client/src/shell.hpp"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdio>
#include <format>
#include <system_error>

#include "client/src/clock.hpp"
#include "common/base/assert.hpp"
#include "common/base/random_number.hpp"
#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"

namespace anel::client {
namespace {

/// A longer timeout would overflow the derived timeouts and ZeroMQ's timers.
constexpr std::chrono::days answer_timeout_max{1};
constexpr std::size_t replies_at_once = 256;
/// How long the destructor waits for acks.
constexpr std::chrono::seconds destructor_timeout{10};
/// A user thread waits on the socket until a probe is due, but no longer than this, because its signals are blocked.
/// After that, the background thread reads the reply.
constexpr std::chrono::milliseconds ack_wait_max{1000};

/// The client on which this thread last called send(), and when that call returned.
thread_local const Shell* returned_from = nullptr;
thread_local Instant returned_at{};

/// Blocks signals while a thread uses a socket, so that libzmq does not fail with EINTR in the middle of an operation.
/// The signals are delivered later, or to another thread.
class SignalBlock {
public:
    SignalBlock() {
        sigset_t all;
        sigfillset(&all);
        pthread_sigmask(SIG_BLOCK, &all, &before_);
    }
    SignalBlock(const SignalBlock&) = delete;
    SignalBlock& operator=(const SignalBlock&) = delete;
    ~SignalBlock() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

private:
    sigset_t before_{};
};

/// All clients in a process share one libzmq context, so each client adds one thread instead of four. A forked child
/// creates a new context, because threads do not survive a fork.
std::shared_ptr<zmq::context_t> shared_context() {
    static std::mutex mutex;
    static std::weak_ptr<zmq::context_t> shared;
    static pid_t made_by = 0;
    // A child must not inherit the mutex while another thread holds it.
    [[maybe_unused]] static const int registered =
        ::pthread_atfork([] { mutex.lock(); }, [] { mutex.unlock(); }, [] { mutex.unlock(); });
    const std::lock_guard lock{mutex};
    auto context = made_by == ::getpid() ? shared.lock() : nullptr;
    if (!context) {
        context = std::make_shared<zmq::context_t>(1);
        context->set(zmq::ctxopt::max_sockets, context->get(zmq::ctxopt::socket_limit));
        shared = context;
        made_by = ::getpid();
    }
    return context;
}

void set_client_options(zmq::socket_t& socket) {
    socket.set(zmq::sockopt::sndhwm, 0);  // unlimited, because the session does its own flow control
    socket.set(zmq::sockopt::rcvhwm, 0);
    socket.set(zmq::sockopt::immediate, true);
    socket.set(zmq::sockopt::handshake_ivl, 0);  // the dialer decides when to give up
}

/// Every link starts with a `nodes` request, so a node of another ring is dropped before it gets any message.
std::optional<Input> input_of(const zmq::message_t& frame, const Options& options) {
    auto input = decode_input({frame.data<std::byte>(), frame.size()});
    const auto* replied = input ? std::get_if<Replied>(&*input) : nullptr;
    const auto* ring = replied ? std::get_if<NodesReply>(&replied->reply) : nullptr;
    if (ring == nullptr || !options.directory || !options.directory->is_foreign(ring->ledger)) return input;
    return Disconnected{std::format("the node belongs to another ring than {}", options.directory->name())};
}

}  // namespace

Result<ProcessLocal<Shell>> Shell::start(Options options, const std::optional<Claim>& claim) {
    ANEL_TRY(check(options));
    auto& answer_timeout = options.timing.answer_timeout;
    answer_timeout = std::min<std::chrono::microseconds>(answer_timeout, answer_timeout_max);
    std::optional<Key> key;
    if (options.key_file) key = ANEL_TRY(read_key(*options.key_file));
    if (options.client_id.empty()) {
        options.client_id = key ? fresh_client_id(*key) : std::format("anel-{:016x}", random_number());
        options.ephemeral = true;
        if (!key || key->id_template.ends_with('*')) options.claim_at_start = true;  // the id is random
    }
    try {
        return make_process_local<Shell>(std::move(options), std::move(key), claim);
    } catch (const std::exception& error) {  // the system or libzmq has run out of threads or descriptors
        return failure(ErrorCode::io_failed, std::string{"cannot start the client: "} + error.what());
    }
}

Shell::Shell(Options options, std::optional<Key> key, const std::optional<Claim>& claim)
    : options_{std::move(options)},
      context_{shared_context()},
      wake_fd_{::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)},
      links_{*context_, std::move(key), set_client_options, options_.directory.get()},
      session_{options_, [] { return Instance{random_number()}; }, claim} {
    if (!wake_fd_.valid()) throw std::system_error{errno, std::generic_category()};
    thread_ = std::thread{[this] {
        name_this_thread("anel-client");
        thread_id_ = std::this_thread::get_id();
        run();
        thread_id_ = std::thread::id{};
    }};
}

Shell::~Shell() {
    (void)wait_for(destructor_timeout, [&] { return stopping_ || session_.unsettled_messages() + undelivered_ == 0; });
    std::unique_lock lock{mutex_};
    // After close(), its caller already knows what was left.
    const auto left = stopping_ ? 0 : session_.unsettled_messages() + unreported_failures_;
    const auto why = session_.last_error().value_or(ClientError{Code::timeout, "no ack arrived in time"});
    lock.unlock();
    (void)close(std::chrono::milliseconds{0}, OnClose::keep_session);
    if (left == 0) return;
    outage_.warn(std::format("client '{}' was not closed: {} of its messages had no ack and may be lost; {}",
                             options_.client_id, left, to_text(why)));
}

// --- called on user threads ----------------------------------------------------------------------

/// Waits for room in the window, unless the options forbid it. Returns the reason if the message cannot be added.
std::optional<Refused> Shell::wait_for_admission(std::string_view payload,
                                                 std::optional<std::chrono::steady_clock::time_point> until,
                                                 std::unique_lock<std::mutex>& lock) {
    auto refused = session_.refusal(payload);
    // Callbacks run on the client's thread, so waiting for capacity there would deadlock.
    while (refused && refused->code == Code::would_block && options_.when_full == WhenFull::block && !is_own_thread()) {
        const auto end = until.value_or(deadline_after(std::chrono::milliseconds::max()));
        if (!changed_.wait_until(lock, end, [&] { return session_.has_capacity() || ended_; })) break;
        refused = session_.refusal(payload);
    }
    return refused;
}

std::expected<Taken, Refused> Shell::push(std::span<const std::string_view> payloads, Timestamp timestamp,
                                          Callback callback,
                                          std::optional<std::chrono::steady_clock::time_point> awaited_until,
                                          bool is_prompt) {
    if (is_inherited()) return std::unexpected{Refused{ForkGuard::error()}};
    if (payloads.empty()) return Taken{.first = {1}, .last = {0}};
    std::unique_lock lock{mutex_};
    if (auto refused = wait_for_admission(payloads.front(), awaited_until, lock))
        return std::unexpected{std::move(*refused)};
    Taken taken{session_.last_ordinal().next(), {}};
    for (const auto payload : payloads) {
        if (!session_.fits(payload)) break;
        taken.last = session_.add(timestamp, payload, is_prompt);
    }
    if (callback) callbacks_.emplace_hint(callbacks_.end(), taken.last, std::move(callback));
    send_added(taken.last, awaited_until, std::move(lock));
    return taken;
}

std::expected<Ordinal, Refused> Shell::push_keyed(const IdempotencyKey& key, const std::vector<Message>& messages) {
    std::unique_lock lock{mutex_};
    if (auto refused = session_.refusal({})) return std::unexpected{std::move(*refused)};
    const auto ordinal = session_.add_keyed(key, messages);
    send_added(ordinal, std::nullopt, std::move(lock));
    return ordinal;
}

/// @param add  called with a callback for the outcome, the end of the wait, and whether the caller is prompt. It
///             returns the refusal, if any.
Outcome Shell::send_and_wait(std::chrono::milliseconds deadline, const auto& add) {
    const auto until = end_of_wait(deadline);
    const bool is_prompt = returned_from == this && now() < returned_at + Regrouping::prompt_within;
    const auto outcome = std::make_shared<std::promise<Outcome>>();
    auto future = outcome->get_future();
    if (auto refused = add([outcome](const Outcome& result) { outcome->set_value(result); }, until, is_prompt))
        return *refused;
    auto result = wait_for_outcome(std::move(future), until);
    returned_from = this;
    returned_at = now();
    return result;
}

Outcome Shell::send(std::string_view payload, Timestamp timestamp, std::chrono::milliseconds deadline) {
    return send_and_wait(deadline, [&](Callback fulfil, auto until, bool is_prompt) {
        const auto taken = push({&payload, 1}, timestamp, std::move(fulfil), until, is_prompt);
        return taken ? std::nullopt : std::optional{taken.error()};
    });
}

Outcome Shell::send_keyed(const IdempotencyKey& key, const Message& message, std::chrono::milliseconds deadline) {
    if (is_inherited()) return Refused{ForkGuard::error()};
    return send_and_wait(deadline, [&](Callback fulfil, auto until, bool is_prompt) -> std::optional<Refused> {
        std::unique_lock lock{mutex_};
        if (auto refused = wait_for_admission(message.payload, until, lock)) return refused;
        const auto ordinal = session_.add_keyed(key, {message}, is_prompt);
        callbacks_.emplace_hint(callbacks_.end(), ordinal, std::move(fulfil));
        send_added(ordinal, until, std::move(lock));
        return std::nullopt;
    });
}

/// Sends what has just been added, or has the client's thread send it, unless it must wait anyway.
/// @param lock  must hold `mutex_`
void Shell::send_added(Ordinal last, std::optional<std::chrono::steady_clock::time_point> awaited_until,
                       std::unique_lock<std::mutex> lock) {
    const bool wanted = session_.wants_step();
    const bool alone = wanted && !is_own_thread() && session_.sends_alone();
    lock.unlock();
    if (wanted && !(alone && send_alone(last, awaited_until))) wake();
}

Outcome Shell::wait_for_outcome(std::future<Outcome> future, std::chrono::steady_clock::time_point until) {
    if (future.wait_until(until) == std::future_status::ready) return future.get();
    return Unknown{last_error().value_or(ClientError{Code::timeout, "no ack arrived in time"})};
}

/// Sends a message directly from the user's thread if nothing else is in flight, which avoids waking the client's
/// thread.
/// @param awaited_until  if set, the caller is waiting for the outcome anyway, so this thread also reads the ack
/// @return false if the client's thread must be woken
bool Shell::send_alone(Ordinal ordinal, std::optional<std::chrono::steady_clock::time_point> awaited_until) {
    const std::unique_lock link{link_mutex_, std::try_to_lock};
    if (!link || pending_input_) return false;
    Actions actions;
    Duration until_probe{};
    {
        const std::lock_guard lock{mutex_};
        if (!session_.sends_alone()) return false;
        session_.step(Ticked{}, 0, session_time(), actions);
        until_probe = session_.next_wakeup().value_or(Instant{}) - session_time();
        // Do not read the ack here if it could trigger a user callback, because those must run on the client's thread.
        if (options_.on_settled || session_.unsettled_messages() > 1 || ordinal != session_.last_ordinal())
            awaited_until.reset();
    }
    const SignalBlock blocked;
    if (awaited_until) links_.mute(session_.link());
    for (const auto& action : actions) links_.perform(action);
    if (awaited_until)
        await_ack(
            std::min(until_probe, std::chrono::floor<Duration>(*awaited_until - std::chrono::steady_clock::now())));
    if (pending_input_ || links_.has_frame(session_.link())) return false;
    const std::lock_guard lock{mutex_};
    return session_.next_wakeup().value_or(Instant::max()) >= asleep_until_;
}

/// Reads the reply to a message from send_alone(). Handles the reply here only if it is an ack and no other message has
/// been pushed since. Otherwise, leaves it to the client's thread.
void Shell::await_ack(Duration at_most) {
    const auto left = std::chrono::floor<std::chrono::milliseconds>(at_most);
    const auto link = session_.link();
    if (const auto frame = links_.wait_for_frame(link, std::clamp(left, {}, ack_wait_max), wake_fd_.get()))
        pending_input_ = input_of(*frame, options_);
    links_.unmute(link);
    const auto* replied = pending_input_ ? std::get_if<Replied>(&*pending_input_) : nullptr;
    if (replied == nullptr || !is_one_of<Ack, KeyedAck>(replied->reply)) return;
    std::unique_lock lock{mutex_};
    if (session_.unsettled_messages() == 1) step(*std::exchange(pending_input_, std::nullopt), link, std::move(lock));
}

/// Returns the deadline for a wait. Inside a callback the timeout is 0, because waiting would deadlock.
std::chrono::steady_clock::time_point Shell::end_of_wait(std::chrono::milliseconds deadline) const {
    return deadline_after(is_own_thread() ? std::chrono::milliseconds{0} : deadline);
}

template <class Condition>
Expected<void> Shell::wait_for(std::chrono::milliseconds deadline, Condition condition) {
    if (is_inherited()) return std::unexpected{ForkGuard::error()};
    std::unique_lock lock{mutex_};
    if (changed_.wait_until(lock, end_of_wait(deadline), condition)) return {};
    const auto& cause = session_.last_error();
    return std::unexpected{ClientError{Code::timeout, cause ? to_text(*cause) : "no answer in time"}};
}

bool Shell::wait_for_capacity(std::chrono::milliseconds deadline) {
    return is_inherited() || wait_for(deadline, [&] { return session_.has_capacity() || ended_; });
}

Expected<void> Shell::wait_for_welcome(std::chrono::milliseconds deadline) {
    return wait_for(deadline, [&] { return session_.was_welcomed() || ended_; });
}

Expected<void> Shell::flush(std::chrono::milliseconds deadline) {
    return wait_for(deadline,
                    [&] { return session_.unsettled_messages() == 0 && (undelivered_ == 0 || is_own_thread()); });
}

bool Shell::close(std::chrono::milliseconds deadline, OnClose on_close) {
    if (is_inherited()) return false;
    const auto until = end_of_wait(deadline);
    bool done = flush(deadline).has_value();
    if (on_close == OnClose::end_session && done) {
        std::unique_lock lock{mutex_};
        leave_requested_ = true;
        wake();
        done = changed_.wait_until(lock, until, [&] { return ended_; }) && bye_durable_;
    }
    {
        const std::lock_guard lock{mutex_};
        stopping_ = true;
        done = done && !any_unknown_;
    }
    wake();
    if (!is_own_thread()) std::call_once(joined_, [this] { thread_.join(); });
    return done;
}

std::optional<ClientError> Shell::ended() {
    if (is_inherited()) return ForkGuard::error();
    const std::lock_guard lock{mutex_};
    if (!ended_) return std::nullopt;
    return session_.last_error().value_or(ClientError{Code::closed, "the client was closed"});
}

void Shell::wake() {
    if (woken_.exchange(true)) return;
    const std::uint64_t one = 1;
    (void)!::write(wake_fd_.get(), &one, sizeof one);
}

// --- the client's own thread ---------------------------------------------------------------------

/// Returns the current time minus the time spent in callbacks, so that a slow callback does not make the node appear
/// unresponsive.
Instant Shell::session_time() const { return now() - in_callbacks_; }

/// Returns the timeout for poll(), or -1 to wait indefinitely.
/// @param was_woken  true if the previous poll() returned before its timeout
int Shell::poll_milliseconds(bool was_woken) {
    const std::lock_guard lock{mutex_};
    if (stopping_ || session_.wants_step()) return 0;
    const auto time = session_time();
    asleep_until_ = session_.next_wakeup().value_or(Instant::max());
    // After recent activity, sleep no longer than the probe interval. A user thread can then send a message without
    // waking this thread, which will still be up in time to check that the node is responding.
    if (was_woken) asleep_until_ = std::min(asleep_until_, time + options_.timing.probe_after());
    if (links_.is_looking_up()) asleep_until_ = std::min<Instant>(asleep_until_, time + Links::look_up_pause);
    if (asleep_until_ == Instant::max()) return -1;
    const auto wait = std::chrono::ceil<std::chrono::milliseconds>(asleep_until_ - time).count();
    return static_cast<int>(std::clamp<std::int64_t>(wait, 0, 60'000));
}

void Shell::run() {
    const SignalBlock blocked;
    std::unique_lock link{link_mutex_};
    for (bool was_woken = false;;) {
        step(Ticked{});
        bool stop = false;
        bool leave = false;
        {
            const std::lock_guard lock{mutex_};
            stop = stopping_ || ended_;
            leave = std::exchange(leave_requested_, false);
        }
        if (leave) step(LeaveRequested{});
        if (stop) break;
        const auto error = last_error();
        outage_.update(error ? std::format("client '{}': {}", options_.client_id, to_text(*error)) : "", now());
        std::array<pollfd, 2> descriptors{{{wake_fd_.get(), POLLIN, 0}, {links_.descriptor(), POLLIN, 0}}};
        const auto wait = links_.can_receive() ? 0 : poll_milliseconds(was_woken);
        link.unlock();
        was_woken = ::poll(descriptors.data(), descriptors.size(), wait) != 0;
        link.lock();
        if (descriptors[0].revents != 0) {
            std::uint64_t count = 0;
            (void)!::read(wake_fd_.get(), &count, sizeof count);
            woken_ = false;
        }
        receive();
    }
    Actions actions;
    std::unique_lock lock{mutex_};
    session_.give_up(actions);
    perform_all(actions, std::move(lock));
}

void Shell::receive() {
    if (const auto pending = std::exchange(pending_input_, std::nullopt)) step(*pending, session_.link());
    for (std::size_t count = 0; count < replies_at_once; ++count) {
        const auto arrival = links_.next();
        if (!arrival) return;
        if (const auto* event = std::get_if<Input>(&arrival->content)) step(*event, arrival->link);
        else if (const auto reply = input_of(std::get<zmq::message_t>(arrival->content), options_))
            step(*reply, arrival->link);
    }
}

/// @param lock  must hold `mutex_`, and is released before the actions are performed
void Shell::step(const Input& input, LinkNumber link, std::unique_lock<std::mutex> lock) {
    Actions actions;
    session_.step(input, link, session_time(), actions);
    perform_all(actions, std::move(lock));
}

/// @param lock  holds `mutex_`, which must not have been released since the session produced these actions
void Shell::perform_all(const Actions& actions, std::unique_lock<std::mutex> lock) {
    for (const auto& action : actions) undelivered_ += std::holds_alternative<Settled>(action) ? 1 : 0;
    lock.unlock();
    for (const auto& action : actions) perform(action);
}

void Shell::perform(const Action& action) {
    std::visit(Overloaded{
                   [&](const auto&) { links_.perform(action); },
                   [&](const Welcomed&) { changed_.notify_all(); },
                   [&](const Settled& run) { deliver(run); },
                   [&](const Lost& lost) { deliver_loss(lost); },
                   [&](const Ended& end) {
                       const std::lock_guard lock{mutex_};
                       ended_ = true;
                       bye_durable_ = end.bye_is_durable;
                       changed_.notify_all();
                   },
               },
               action);
}

void Shell::deliver_loss(const Lost& lost) {
    {
        const std::lock_guard lock{mutex_};
        any_unknown_ = true;
    }
    const auto begun = now();
    if (options_.on_lost) options_.on_lost(lost);
    else std::fputs(std::format("anel: client '{}': {}\n", options_.client_id, lost.text).c_str(), stderr);
    in_callbacks_ += now() - begun;
}

void Shell::deliver(const Settled& run) {
    std::map<Ordinal, Callback> due;
    {
        const std::lock_guard lock{mutex_};
        if (std::holds_alternative<Unknown>(run.outcome)) any_unknown_ = true;
        for (auto one = callbacks_.lower_bound(run.first); one != callbacks_.end() && one->first <= run.last;)
            due.insert(due.end(), callbacks_.extract(one++));
        if (!std::holds_alternative<Durable>(run.outcome) && !options_.on_settled)
            unreported_failures_ += run.last.value - run.first.value + 1 - due.size();
    }
    const auto begun = now();
    if (options_.on_settled) options_.on_settled(run);
    for (const auto& [ordinal, callback] : due) callback(run.outcome_of(ordinal));
    in_callbacks_ += now() - begun;
    const std::lock_guard lock{mutex_};
    ANEL_ASSERT(undelivered_ > 0);
    --undelivered_;
    changed_.notify_all();
}

}  // namespace anel::client
