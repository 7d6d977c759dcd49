#include "store/replication/nats/nats_connection.hpp"

#include <algorithm>
#include <format>

#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/text/concat.hpp"
#include "store/replication/nats/nats.hpp"

namespace anel {
namespace {

using Clock = std::chrono::steady_clock;

/// The initial login timeout. It can grow after a single timeout, because leader elections do not delay logins.
constexpr std::chrono::milliseconds usual_login_timeout{1000};
constexpr std::chrono::milliseconds reconnect_delay{200};
/// Retry slowly, because the server logs every rejection.
constexpr std::chrono::milliseconds reconnect_delay_after_refusal{1000};
constexpr std::chrono::seconds ping_interval{1};
/// The number of consecutive failed probes after which we look for a better server.
constexpr int failed_probes_max = 2;

}  // namespace

// --- reconnecting --------------------------------------------------------------------------------

NatsConnection::NatsConnection(EngineAddress address, std::shared_ptr<Warnings> warnings,
                               std::chrono::milliseconds least, std::shared_ptr<RecentAnswers> recent)
    : address_{std::move(address)},
      warnings_{std::move(warnings)},
      recent_{std::move(recent)},
      login_timeout_{std::max(usual_login_timeout, least), 1},
      request_timeout_{std::max(usual_timeout, least)},
      thread_{[this](const std::stop_token& stop) { keep_open(stop); }} {}

void NatsConnection::keep_open(const std::stop_token& stop) {
    name_this_thread("anel-nats");
    for (Socket last, better; !stop.stop_requested();) {
        const auto opened =
            better ? Result<Socket>{better} : open(last && last->has_timed_out() ? last->server() : "", stop);
        if (opened) payload_bytes_max_ = (*opened)->payload_bytes_max();
        std::unique_lock lock{mutex_};
        socket_ = opened.value_or(nullptr);
        failed_ = opened ? std::nullopt : std::optional{opened.error()};
        if (opened) ++openings_;
        changed_.notify_all();
        if (!opened)
            changed_.wait_for(lock, stop, was_refused_ ? reconnect_delay_after_refusal : reconnect_delay,
                              [] { return false; });
        lock.unlock();
        if (stop.stop_requested()) return;
        if (last) last->close();
        if (opened) last = *opened;
        better = opened ? watch(*last, stop) : nullptr;
    }
}

Result<NatsConnection::Socket> NatsConnection::open(const std::string& silent, const std::stop_token& stop) {
    auto servers = address_.servers;  // keep the order, because the first server may be local
    std::stable_partition(servers.begin(), servers.end(), [&](const auto& server) { return server != silent; });
    std::optional<Error> refused;
    for (const auto& server : servers) {
        if (stop.stop_requested()) break;
        auto handle = try_server(server);
        if (handle && *handle) return std::make_shared<NatsSocket>(std::move(*handle), server);
        if (!handle && !refused) refused = handle.error();
    }
    was_refused_ = refused.has_value();
    if (refused) return std::unexpected{*refused};
    const auto all = hide_passwords(join(address_.servers, ","));
    const Error silence{ErrorCode::unreachable, std::format("no server answers at {}", all)};
    // Until the first connection succeeds, leave this to the caller, because the servers may still be starting.
    if (openings_ > 0 && !stop.stop_requested()) warnings_->report(silence);
    return std::unexpected{silence};
}

Result<NatsHandle> NatsConnection::log_in(const std::string& server) {
    auto handle = login_.to(server, login_timeout_.get());
    // At startup, an unusable file is a fatal error instead.
    if (!handle && (openings_ > 0 || handle.error().code != ErrorCode::bad_configuration))
        warnings_->report(handle.error());
    return handle;
}

Result<NatsHandle> NatsConnection::try_server(const std::string& server) {
    while (true) {
        const auto timeout = login_timeout_.get();
        const auto began = Clock::now();
        auto handle = log_in(server);
        if (!handle || !*handle) {
            login_timeout_.unanswered(Clock::now() - began);
            return handle;
        }
        login_timeout_.answered(Clock::now() - began);
        request_timeout_.answered(Clock::now() - began);
        // If the login was much faster than the timeout, reconnect with a shorter timeout. The timeout also sets the
        // connection's write deadline, so a long one would delay detection of the next outage.
        if (timeout <= 2 * login_timeout_.get()) return handle;
    }
}

std::chrono::milliseconds NatsConnection::extra_time() const { return request_timeout_.get() - usual_timeout; }

NatsConnection::Socket NatsConnection::watch(NatsSocket& current, const std::stop_token& stop) {
    std::optional<std::string> leader;
    for (int failed_probes = 0; !stop.stop_requested();) {
        const auto next_ping = Clock::now() + ping_interval;
        current.ping(login_timeout_.get());
        // A server never reinstates a rejected subscription, so we must reconnect.
        if (const auto refusal = current.refusal(); !refusal.empty()) {
            warnings_->report({ErrorCode::bad_configuration, refusal});
            std::unique_lock lock{mutex_};
            changed_.wait_for(lock, stop, reconnect_delay_after_refusal, [] { return false; });
            break;
        }
        if (current.is_closed()) break;
        // An account may have a lower limit, which the server reports after login.
        payload_bytes_max_ = current.payload_bytes_max();
        const auto reach = NatsProbe{current, address_, *recent_}.result(Clock::now() + ping_interval);
        if (reach.leader && std::exchange(leader, reach.leader).value_or(*reach.leader) != leader) ++leader_changes_;
        failed_probes = reach.log && reach.keys ? 0 : std::min(failed_probes + 1, failed_probes_max);
        if (auto better = failed_probes == failed_probes_max ? try_alternative(current) : nullptr) return better;
        std::unique_lock lock{mutex_};
        changed_.wait_until(lock, stop, next_ping, [this] { return !socket_; });
    }
    return nullptr;
}

NatsConnection::Socket NatsConnection::try_alternative(NatsSocket& current) {
    auto others = address_.servers;
    std::erase(others, current.server());
    if (others.empty()) return nullptr;
    const auto& server = others[alternatives_tried_++ % others.size()];
    const auto began = Clock::now();
    auto handle = log_in(server).value_or(nullptr);
    if (!handle) return nullptr;
    auto other = std::make_shared<NatsSocket>(std::move(handle), server);
    const auto timeout = request_timeout_.get() + std::chrono::ceil<std::chrono::milliseconds>(Clock::now() - began);
    // Compare twice, because an election may end between the two requests of one comparison.
    for (int comparisons = 0; comparisons < 2; ++comparisons) {
        if (!reaches_more(*other, current, address_, timeout)) return nullptr;
    }
    if (!current.ping(login_timeout_.get())) return other;  // the server has failed altogether
    warnings_->report({ErrorCode::unreachable,
                       std::format("the server {} cannot reach the stream's leader, so this node has switched to {}",
                                   without_login(current.server()), without_login(server)),
                       "check the network between the servers, and the first server's disk"});
    return other;
}

Result<void> NatsConnection::wait_until_tried() {
    std::unique_lock lock{mutex_};
    changed_.wait(lock, [this] { return socket_ || failed_; });
    if (socket_) return {};
    return failed_->code == ErrorCode::bad_configuration ? wrong_ledger(failed_->cause, failed_->hint)
                                                         : std::unexpected{*failed_};
}

NatsConnection::Socket NatsConnection::socket(std::chrono::milliseconds timeout) {
    std::unique_lock lock{mutex_};
    if (!socket_) changed_.wait_for(lock, timeout, [this] { return socket_ != nullptr; });
    return socket_;
}

void NatsConnection::check(const Socket& used) {
    if (!used->is_closed()) return;
    const std::lock_guard lock{mutex_};
    if (socket_ == used) socket_.reset();
    changed_.notify_all();
}

// --- requests ------------------------------------------------------------------------------------

bool NatsConnection::publish(const NatsOutgoing& message) {
    const auto used = socket();
    return used && used->publish(message);
}

std::shared_ptr<NatsQueue> NatsConnection::begin_request(NatsOutgoing message, AppendGate* gate) {
    const auto used = socket();
    if (used && (gate == nullptr || gate->is_open(used->server_id()))) return used->request(std::move(message));
    auto closed = std::make_shared<NatsQueue>();
    closed->push(nullptr);
    return closed;
}

std::optional<JetStreamAnswer> NatsConnection::request(const NatsOutgoing& message, std::chrono::milliseconds timeout) {
    const auto began = Clock::now();
    const auto used = socket();
    auto answer = used ? used->request(message)->pop_answer(began + timeout + extra_time()) : std::nullopt;
    if (answer) {
        if (message.subject == log_info_subject(address_) || message.subject == key_read_subject(address_))
            recent_->put(used->server(), message.subject, began, *answer);
        request_timeout_.answered(Clock::now() - began);
        report_refusal(*answer);
    } else {
        request_timeout_.unanswered(Clock::now() - began);
    }
    return answer;
}

std::optional<JetStreamAnswer> NatsConnection::ask(const std::string& what, const nlohmann::json& body,
                                                   std::chrono::milliseconds timeout) {
    return request({.subject = "$JS.API." + what, .text = body.dump()}, timeout);
}

std::optional<JetStreamAnswer> NatsConnection::recent_log_info() {
    const auto used = socket();
    const auto known = used ? recent_->get(used->server(), log_info_subject(address_)) : std::nullopt;
    return known ? known : request({.subject = log_info_subject(address_)}, std::chrono::seconds{1});
}

void NatsConnection::report_refusal(const JetStreamAnswer& answer) const {
    if (answer.is_refusal()) warnings_->report(refusal_in(answer));
}

std::optional<JetStreamAnswer> NatsConnection::create_stream(nlohmann::json config, std::chrono::milliseconds timeout) {
    const auto create = [&](std::size_t replicas) {
        config["num_replicas"] = replicas;
        return ask("STREAM.CREATE." + config["name"].get<std::string>(), config, timeout);
    };
    const auto answer = create(replicas_for(address_));
    // Several standalone servers would each get a ledger of their own.
    const bool may_be_alone = address_.unchecked && address_.servers.size() == 1;
    return may_be_alone && answer && answer->error_code == JetStreamAnswer::not_clustered ? create(1) : answer;
}

Result<void> NatsConnection::try_subjects(const std::vector<std::string>& to_publish,
                                          const std::vector<std::string>& to_subscribe) {
    const auto lost = [] { return failure(ErrorCode::unreachable, "the server has stopped responding"); };
    const auto used = socket();
    if (!used) return lost();
    for (const auto& subject : to_publish) used->publish({.subject = subject, .text = "{}"});
    for (const auto& subject : to_subscribe) used->unsubscribe(used->subscribe(subject, [](NatsMessage) {}));
    const bool answered = used->ping(2 * login_timeout_.get());
    if (const auto refusal = used->refusal(); !refusal.empty()) return failure(ErrorCode::unreachable, refusal);
    if (!answered) return lost();
    return {};
}

// --- subscriptions -------------------------------------------------------------------------------

NatsSubscriber::NatsSubscriber(NatsConnection& connection, std::string subject)
    : connection_{connection}, subject_{std::move(subject)} {
    subscribe({});
}

NatsSubscriber::~NatsSubscriber() { unsubscribe(); }

void NatsSubscriber::unsubscribe() {
    if (subscription_) socket_->unsubscribe(std::move(subscription_));
    socket_.reset();
}

bool NatsSubscriber::subscribe(std::chrono::milliseconds timeout) {
    const auto present = connection_.socket(timeout);
    if (present == socket_) return present != nullptr;
    unsubscribe();
    if (!present) return false;
    {
        const std::lock_guard lock{mutex_};
        queue_ = std::make_shared<NatsQueue>();
    }
    subscription_ = present->subscribe(subject_, std::bind_front(&NatsQueue::push, queue_));
    if (subscription_) socket_ = present;
    else connection_.check(present);
    return socket_ != nullptr;
}

NatsMessage NatsSubscriber::next(std::chrono::milliseconds timeout) {
    if (!subscribe(timeout)) return nullptr;
    auto message = queue_->pop(Clock::now() + timeout);
    if (!message) connection_.check(socket_);
    return message;
}

void NatsSubscriber::interrupt() {
    const std::lock_guard lock{mutex_};
    if (queue_) queue_->interrupt();
}

bool NatsSubscriber::publish(const NatsOutgoing& message) { return subscribe({}) && socket_->publish(message); }

bool NatsSubscriber::flush() {
    if (!subscription_ || !connection_.try_subjects({}, {})) return false;
    // Some messages may still be on their way from the library's reader thread to our queue.
    int pending = 0;
    std::int64_t delivered = 0;
    const auto status =
        natsSubscription_GetStats(subscription_.get(), &pending, nullptr, nullptr, nullptr, &delivered, nullptr);
    if (status == NATS_OK) queue_->wait_for_total(delivered + pending);
    return status == NATS_OK;
}

}  // namespace anel
