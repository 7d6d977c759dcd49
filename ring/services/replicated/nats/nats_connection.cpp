#include "ring/services/replicated/nats/nats_connection.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>

#include "common/random_number.hpp"
#include "common/try.hpp"
#include "ring/services/replicated/nats/nats.hpp"
#include "ring/services/replicated/nats/nats_login.hpp"

namespace anel {
namespace {

using Clock = std::chrono::steady_clock;

/// The initial login timeout. It can grow after a single timeout, because leader elections do not delay logins.
constexpr std::chrono::milliseconds usual_login_timeout{1000};
constexpr std::chrono::milliseconds try_again_after{200};
/// Retry slowly, because the server logs every rejection.
constexpr std::chrono::milliseconds after_a_refusal{1000};

NatsMessage message_of(const NatsOutgoing& outgoing) {
    natsMsg* made = nullptr;
    natsMsg_Create(&made, outgoing.subject.c_str(), outgoing.reply_to.empty() ? nullptr : outgoing.reply_to.c_str(),
                   outgoing.text.data(), static_cast<int>(outgoing.text.size()));
    NatsMessage message{made};
    for (const auto& [name, value] : outgoing.headers) {
        // Without its headers, an append would be unconditional.
        if (natsMsgHeader_Set(made, name, value.c_str()) != NATS_OK) return nullptr;
    }
    return message;
}

}  // namespace

class NatsSocket {
public:
    NatsSocket(NatsHandle handle, std::string server) : handle_{std::move(handle)}, server_{std::move(server)} {}
    ~NatsSocket() { natsConnection_Close(get()); }

    [[nodiscard]] natsConnection* get() const { return handle_.get(); }
    [[nodiscard]] const std::string& server() const { return server_; }
    [[nodiscard]] natsStatus publish(const NatsOutgoing& outgoing) const {
        return natsConnection_PublishMsg(get(), message_of(outgoing).get());
    }
    [[nodiscard]] bool fell_silent() const {
        const char* last_error = nullptr;
        return natsConnection_GetLastError(get(), &last_error) == NATS_STALE_CONNECTION;
    }
    /// Returns the server's last rejection on this connection, or an empty string.
    [[nodiscard]] std::string refusal() const {
        const char* last_error = nullptr;
        const auto status = natsConnection_GetLastError(get(), &last_error);
        if (status == NATS_ERR) return fmt::format("{} says \"{}\"", without_login(server_), last_error);
        if (status != NATS_NOT_PERMITTED) return {};
        // Mask the random inbox name, so that the warning's text is stable.
        std::string said = last_error;
        if (const auto inbox = said.find("_INBOX."); inbox != said.npos) said.replace(inbox, said.npos, "_INBOX.>\"");
        return fmt::format("{} reports: {}; reference/machines.md lists the permissions that a node needs",
                           without_login(server_), said);
    }
    /// Unsubscribes, but delays freeing the subscription because the library's reader thread may be about to use it.
    void retire(NatsSubscription subscription) {
        constexpr std::size_t retired_max = 64;
        for (natsMsg* unread = nullptr; natsSubscription_NextMsg(&unread, subscription.get(), 0) == NATS_OK;) {
            natsMsg_Destroy(unread);
        }
        natsSubscription_Unsubscribe(subscription.get());
        const std::lock_guard lock{mutex_};
        retired_.push_back(std::move(subscription));
        if (retired_.size() > retired_max) retired_.pop_front();
    }

private:
    NatsHandle handle_;
    std::string server_;
    std::mutex mutex_;  ///< guards retired_
    std::deque<NatsSubscription> retired_;
};

std::string new_inbox() { return fmt::format("_INBOX.{:016x}{:016x}", random_number(), random_number()); }

// --- reconnecting --------------------------------------------------------------------------------

NatsConnection::NatsConnection(EngineAddress address, std::shared_ptr<Warnings> warnings,
                               std::chrono::milliseconds least)
    : address_{std::move(address)},
      warnings_{std::move(warnings)},
      login_timeout_{std::max(usual_login_timeout, least), 1},
      request_timeout_{std::max(usual_timeout, least)},
      thread_{[this](const std::stop_token& stop) { keep_open(stop); }} {}

void NatsConnection::keep_open(const std::stop_token& stop) {
    for (Socket last; !stop.stop_requested();) {
        const auto opened = open(last && last->fell_silent() ? last->server() : "", stop);
        if (opened) payload_bytes_max_ = static_cast<std::size_t>(natsConnection_GetMaxPayload((*opened)->get()));
        std::unique_lock lock{mutex_};
        socket_ = opened.value_or(nullptr);
        failed_ = opened ? std::nullopt : std::optional{opened.error()};
        if (opened) ++openings_;
        changed_.notify_all();
        if (!opened) changed_.wait_for(lock, stop, options_ ? try_again_after : after_a_refusal, [] { return false; });
        lock.unlock();
        if (stop.stop_requested()) return;
        if (last) natsConnection_Close(last->get());  // wakes all threads that wait on it
        if (opened) last = *opened;
        if (opened) watch(last, stop);
    }
}

Result<NatsConnection::Socket> NatsConnection::open(const std::string& silent, const std::stop_token& stop) {
    // Until the first connection succeeds, leave error reporting to the caller, because the servers may still be
    // starting.
    const auto fails = [&](const Error& error) {
        if (openings_ > 0 && !stop.stop_requested()) warnings_->report(error);
        return tl::unexpected{error};
    };
    if (!options_) {
        auto options = nats_options_for(address_);
        if (!options) return fails(options.error());
        options_ = std::move(*options);
    }
    auto servers = address_.servers;  // keep the order, because the first server may be local
    std::stable_partition(servers.begin(), servers.end(), [&](const auto& server) { return server != silent; });
    std::optional<Error> refused;
    for (const auto& server : servers) {
        if (stop.stop_requested()) break;
        auto handle = try_server(server);
        if (handle && *handle) return std::make_shared<NatsSocket>(std::move(*handle), server);
        if (handle) continue;
        warnings_->report(handle.error());
        if (!refused) refused = handle.error();
    }
    if (refused) {
        options_.reset();  // reload the files, in case a certificate was renewed
        return tl::unexpected{*refused};
    }
    const auto all = hide_passwords(fmt::format("{}", fmt::join(address_.servers, ",")));
    return fails({ErrorCode::unreachable, fmt::format("no server answers at {}", all)});
}

Result<NatsHandle> NatsConnection::try_server(const std::string& server) {
    while (true) {
        const auto timeout = login_timeout_.get();
        const auto began = Clock::now();
        auto handle = log_in(options_.get(), server, timeout);
        if (!handle || !*handle) {
            login_timeout_.unanswered(Clock::now() - began);
            return handle;
        }
        login_timeout_.answered(Clock::now() - began);
        request_timeout_.answered(Clock::now() - began);
        // If the login was much faster than the timeout, reconnect with a shorter timeout. The timeout also sets the
        // connection's ping interval, so a long one would delay detection of the next outage.
        if (timeout <= 2 * login_timeout_.get()) return handle;
    }
}

std::chrono::milliseconds NatsConnection::extra_time() const { return request_timeout_.get() - usual_timeout; }

void NatsConnection::watch(const Socket& current, const std::stop_token& stop) {
    while (!stop.stop_requested()) {
        // A server never reinstates a rejected subscription, so we must reconnect.
        if (const auto refusal = current->refusal(); !refusal.empty()) {
            warnings_->report({ErrorCode::bad_configuration, refusal});
            std::unique_lock lock{mutex_};
            changed_.wait_for(lock, stop, after_a_refusal, [] { return false; });
            return;
        }
        if (natsConnection_IsClosed(current->get())) return;
        // An account may have a lower limit, which the server reports after login.
        payload_bytes_max_ = static_cast<std::size_t>(natsConnection_GetMaxPayload(current->get()));
        std::unique_lock lock{mutex_};
        changed_.wait_for(lock, stop, try_again_after, [this] { return !socket_; });
    }
}

Result<void> NatsConnection::wait_until_tried() {
    std::unique_lock lock{mutex_};
    changed_.wait(lock, [this] { return socket_ || failed_; });
    if (socket_) return {};
    return failed_->code == ErrorCode::bad_configuration ? wrong_ledger(failed_->cause, failed_->hint)
                                                         : tl::unexpected{*failed_};
}

NatsConnection::Socket NatsConnection::socket(std::chrono::milliseconds timeout) {
    std::unique_lock lock{mutex_};
    if (!socket_) changed_.wait_for(lock, timeout, [this] { return socket_ != nullptr; });
    return socket_;
}

bool NatsConnection::worked(natsStatus status, const Socket& used) {
    if (status == NATS_CONNECTION_CLOSED) {
        const std::lock_guard lock{mutex_};
        if (socket_ == used) socket_.reset();
        changed_.notify_all();
    }
    return status == NATS_OK;
}

// --- requests ------------------------------------------------------------------------------------

bool NatsConnection::publish(const NatsOutgoing& message) {
    const auto used = socket();
    return used && worked(used->publish(message), used);
}

std::optional<JetStreamAnswer> NatsConnection::request(const NatsOutgoing& message, std::chrono::milliseconds timeout) {
    const auto used = socket();
    if (!used) return std::nullopt;
    natsMsg* came = nullptr;
    const auto began = Clock::now();
    const auto status =
        natsConnection_RequestMsg(&came, used->get(), message_of(message).get(), (timeout + extra_time()).count());
    if (status == NATS_OK) request_timeout_.answered(Clock::now() - began);
    else request_timeout_.unanswered(Clock::now() - began);
    if (!worked(status, used)) return std::nullopt;
    auto answer = parse_answer(text_of(NatsMessage{came}.get()));
    report_refusal(answer);
    return answer;
}

std::optional<JetStreamAnswer> NatsConnection::ask(const std::string& what, const nlohmann::json& body,
                                                   std::chrono::milliseconds timeout) {
    return request({.subject = "$JS.API." + what, .text = body.dump()}, timeout);
}

void NatsConnection::report_refusal(const JetStreamAnswer& answer) const {
    if (answer.is_refusal()) warnings_->report(refusal_in(answer));
}

Result<void> NatsConnection::try_subjects(const std::vector<std::string>& to_publish,
                                          const std::vector<std::string>& to_subscribe) {
    const auto lost = [] { return failure(ErrorCode::unreachable, "the server has stopped responding"); };
    const auto used = socket();
    if (!used) return lost();
    for (const auto& subject : to_publish) worked(used->publish({.subject = subject, .text = "{}"}), used);
    for (const auto& subject : to_subscribe) {
        natsSubscription* made = nullptr;
        if (natsConnection_SubscribeSync(&made, used->get(), subject.c_str()) != NATS_OK) return lost();
        used->retire(NatsSubscription{made});
    }
    const bool answered = worked(natsConnection_FlushTimeout(used->get(), 2 * login_timeout_.get().count()), used);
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
    if (subscription_) socket_->retire(std::move(subscription_));
    socket_.reset();
}

bool NatsSubscriber::subscribe(std::chrono::milliseconds timeout) {
    constexpr int unread_bytes_max = 256 * 1024 * 1024;
    const auto present = connection_.socket(timeout);
    if (present == socket_) return present != nullptr;
    unsubscribe();
    natsSubscription* made = nullptr;
    if (!present ||
        !connection_.worked(natsConnection_SubscribeSync(&made, present->get(), subject_.c_str()), present)) {
        return false;
    }
    socket_ = present;
    subscription_.reset(made);
    natsSubscription_SetPendingLimits(made, -1, unread_bytes_max);
    return true;
}

NatsMessage NatsSubscriber::next(std::chrono::milliseconds timeout) {
    natsMsg* came = nullptr;
    if (!subscribe(timeout)) return nullptr;
    connection_.worked(natsSubscription_NextMsg(&came, subscription_.get(), timeout.count()), socket_);
    return NatsMessage{came};
}

bool NatsSubscriber::publish(const NatsOutgoing& message) {
    return subscribe({}) && connection_.worked(socket_->publish(message), socket_);
}

}  // namespace anel
