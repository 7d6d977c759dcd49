#include "store/replication/nats/nats_socket.hpp"

#include <array>
#include <format>
#include <future>
#include <map>
#include <utility>

#include "common/base/random_number.hpp"
#include "common/base/thread_name.hpp"
#include "store/replication/nats/nats.hpp"

namespace anel {
namespace {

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

void call_handler(natsConnection*, natsSubscription*, natsMsg* message, void* handler) {
    (*static_cast<NatsSocket::Handler*>(handler))(NatsMessage{message});
}

void end_handler(void* handler) {
    const std::unique_ptr<NatsSocket::Handler> owned{static_cast<NatsSocket::Handler*>(handler)};
    (*owned)(nullptr);
}

}  // namespace

std::string new_inbox() { return std::format("_INBOX.{:016x}{:016x}", random_number(), random_number()); }

void NatsQueue::push(NatsMessage message) {
    constexpr std::size_t unread_bytes_max = 256 * 1024 * 1024;
    {
        const std::lock_guard lock{mutex_};
        ++total_;
        if (!message) {
            is_closed_ = true;
        } else if (bytes_ < unread_bytes_max) {
            bytes_ += text_of(message.get()).size();
            messages_.push_back(std::move(message));
        }
    }
    changed_.notify_all();
}

void NatsQueue::interrupt() {
    const std::lock_guard lock{mutex_};
    is_interrupted_ = true;
    changed_.notify_all();
}

bool NatsQueue::wait(Time until) {
    std::unique_lock lock{mutex_};
    return changed_.wait_until(
        lock, until, [this] { return std::exchange(is_interrupted_, false) || is_closed_ || !messages_.empty(); });
}

NatsMessage NatsQueue::pop(Time until) {
    if (!wait(until)) return nullptr;
    const std::lock_guard lock{mutex_};
    if (is_closed_ || messages_.empty()) return nullptr;
    auto message = std::move(messages_.front());
    messages_.pop_front();
    bytes_ -= text_of(message.get()).size();
    return natsMsg_IsNoResponders(message.get()) ? nullptr : std::move(message);
}

std::optional<JetStreamAnswer> NatsQueue::pop_answer(Time until) {
    const auto message = pop(until);
    return message ? std::optional{parse_answer(text_of(message.get()))} : std::nullopt;
}

void NatsQueue::wait_for_total(std::int64_t count) {
    std::unique_lock lock{mutex_};
    changed_.wait(lock, [&] { return is_closed_ || total_ >= count; });
}

/// Routes responses to the requests that still await them.
class NatsSocket::Requests {
public:
    [[nodiscard]] std::string wildcard() const { return inbox_ + ".*"; }

    /// Returns the reply subject.
    [[nodiscard]] std::string add(const std::shared_ptr<NatsQueue>& response) {
        const std::lock_guard lock{mutex_};
        std::erase_if(awaited_, [](const auto& one) { return one.second.expired(); });
        return awaited_.emplace(std::format("{}.{}", inbox_, ++count_), response).first->first;
    }

    void deliver(NatsMessage message) {
        const std::lock_guard lock{mutex_};
        for (const auto& [subject, weak] : awaited_) {
            const auto response = weak.lock();
            if (!response) continue;
            if (!message) response->push(nullptr);
            else if (subject == natsMsg_GetSubject(message.get())) return response->push(std::move(message));
        }
    }

private:
    const std::string inbox_ = new_inbox();
    std::mutex mutex_;  ///< guards the members below
    std::uint64_t count_ = 0;
    std::map<std::string, std::weak_ptr<NatsQueue>> awaited_;
};

NatsSocket::NatsSocket(NatsHandle handle, std::string server)
    : handle_{std::move(handle)},
      server_{std::move(server)},
      requests_{std::make_shared<Requests>()},
      responses_{subscribe(requests_->wildcard(), std::bind_front(&Requests::deliver, requests_))} {}

std::size_t NatsSocket::payload_bytes_max() const {
    return static_cast<std::size_t>(natsConnection_GetMaxPayload(handle_.get()));
}

std::string NatsSocket::server_id() const {
    std::array<char, 128> id{};
    natsConnection_GetConnectedServerId(handle_.get(), id.data(), id.size());
    return id.data();
}

std::string NatsSocket::refusal() const {
    const char* last_error = nullptr;
    const auto status = natsConnection_GetLastError(handle_.get(), &last_error);
    if (status == NATS_ERR) return std::format("{} says \"{}\"", without_login(server_), last_error);
    if (status != NATS_NOT_PERMITTED) return {};
    // Mask the random inbox name, so that the warning's text is stable.
    std::string said = last_error;
    if (const auto inbox = said.find("_INBOX."); inbox != said.npos) said.replace(inbox, said.npos, "_INBOX.>\"");
    return std::format("{} reports: {}; reference/machines.md lists the permissions that a node needs",
                       without_login(server_), said);
}

bool NatsSocket::publish(const NatsOutgoing& outgoing) {
    return natsConnection_PublishMsg(handle_.get(), message_of(outgoing).get()) == NATS_OK;
}

std::shared_ptr<NatsQueue> NatsSocket::request(NatsOutgoing outgoing) {
    auto response = std::make_shared<NatsQueue>();
    outgoing.reply_to = requests_->add(response);
    if (!publish(outgoing)) response->push(nullptr);
    return response;
}

NatsSubscription NatsSocket::subscribe(const std::string& subject, Handler handler) {
    auto owned = std::make_unique<Handler>(std::move(handler));
    natsSubscription* made = nullptr;
    auto status = std::async([&] {
        name_this_thread("anel-nats");  // libnats starts a thread for the handler, which inherits this name
        return natsConnection_Subscribe(&made, handle_.get(), subject.c_str(), call_handler, owned.get());
    });
    if (status.get() == NATS_OK) {
        NatsSubscription subscription{made};
        // This fails only if the connection has just closed. The handler may be running then, so it is never freed.
        if (natsSubscription_SetOnCompleteCB(made, end_handler, owned.release()) == NATS_OK) return subscription;
    }
    close();
    return nullptr;
}

void NatsSocket::unsubscribe(NatsSubscription subscription) {
    constexpr std::size_t retired_max = 64;
    if (!subscription) return;
    natsSubscription_Unsubscribe(subscription.get());
    const std::lock_guard lock{mutex_};
    retired_.push_back(std::move(subscription));
    if (retired_.size() > retired_max) retired_.pop_front();
}

bool NatsSocket::ping(std::chrono::milliseconds timeout) {
    // The library's own timeout matters only if no thread can be started.
    auto pong = std::async(natsConnection_FlushTimeout, handle_.get(), 2 * timeout.count());
    if (pong.wait_for(timeout) == std::future_status::timeout) {
        has_timed_out_ = true;
        close();
    }
    return pong.get() == NATS_OK;
}

void RecentAnswers::put(const std::string& server, const std::string& subject, NatsQueue::Time asked_at,
                        const JetStreamAnswer& answer) {
    const std::lock_guard lock{mutex_};
    answers_[{server, subject}] = {asked_at, answer};
}

std::optional<JetStreamAnswer> RecentAnswers::get(const std::string& server, const std::string& subject) {
    // This is just below the polling interval, so that no poller counts one response twice.
    constexpr std::chrono::milliseconds age_max{900};
    const std::lock_guard lock{mutex_};
    const auto found = answers_.find({server, subject});
    if (found == answers_.end() || found->second.first + age_max < std::chrono::steady_clock::now())
        return std::nullopt;
    return found->second.second;
}

std::string log_info_subject(const EngineAddress& address) { return "$JS.API.STREAM.INFO." + stream_of(address); }
std::string key_read_subject(const EngineAddress& address) {
    return "$JS.API.STREAM.MSG.GET." + keys_stream_of(address);
}

NatsProbe::NatsProbe(NatsSocket& socket, const EngineAddress& address, RecentAnswers& recent)
    : log_{ask(socket, {.subject = log_info_subject(address)}, recent)},
      keys_{ask(socket, {.subject = key_read_subject(address), .text = R"({"last_by_subj":"none"})"}, recent)} {}

NatsProbe::Response NatsProbe::ask(NatsSocket& socket, const NatsOutgoing& request, RecentAnswers& recent) {
    if (const auto known = recent.get(socket.server(), request.subject))
        return [known](NatsQueue::Time) { return known; };
    return [&socket, &recent, subject = request.subject, asked_at = std::chrono::steady_clock::now(),
            response = socket.request(request)](NatsQueue::Time until) {
        auto answer = response->pop_answer(until);
        if (answer) recent.put(socket.server(), subject, asked_at, *answer);
        return answer;
    };
}

NatsReach NatsProbe::result(NatsQueue::Time until) {
    NatsReach reach;
    if (const auto info = log_(until)) {
        const auto replicas = log_replicas_of(*info);
        reach.log = replicas ? replicas->has_quorum() : info->error_code == JetStreamAnswer::no_such_stream;
        reach.leader = replicas ? replicas->leader + " " + replicas->leader_since : "";
    }
    if (const auto got = keys_(until)) {
        reach.keys = got->body.contains("message") || got->error_code == JetStreamAnswer::no_such_entry ||
                     got->error_code == JetStreamAnswer::no_such_stream;
    }
    return reach;
}

bool reaches_more(NatsSocket& other, NatsSocket& current, const EngineAddress& address,
                  std::chrono::milliseconds timeout) {
    const auto deadline = [&] { return std::chrono::steady_clock::now() + timeout; };
    RecentAnswers none;
    NatsProbe here{current, address, none};
    const auto there = NatsProbe{other, address, none}.result(deadline());
    return there.log && there.is_better_than(here.result(deadline()));
}

}  // namespace anel
