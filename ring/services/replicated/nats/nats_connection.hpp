// A connection to the servers of NATS that is opened again whenever it is lost, and that reports what they refuse.
//
// libnats can connect again by itself, but it gives up for good after two refused logins, and does not say why. So that
// is turned off: each connection of the library lives once, and a thread of this class opens the next one.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/result.hpp"
#include "ring/services/replicated/engine_address.hpp"
#include "ring/services/replicated/growing_timeout.hpp"
#include "ring/services/replicated/nats/nats_handles.hpp"
#include "ring/services/replicated/nats/nats_text.hpp"
#include "ring/services/replicated/warnings.hpp"

namespace anel {

/// A message to be sent.
struct NatsOutgoing {
    std::string subject;
    std::string_view text{};
    std::string reply_to{};
    std::vector<std::pair<const char*, std::string>> headers{};
};

/// One connection of the library, with its subscriptions.
class NatsSocket;

/// Any thread may call. While there is no connection, calls fail at once; nothing is queued.
class NatsConnection {
public:
    /// During an election the servers answer nothing, and they never answer it later. So it is better to ask again
    /// soon. Every timeout of a request is prolonged by extra_time().
    static constexpr std::chrono::milliseconds usual_timeout{500};

    /// Begins to connect, to the first server of the address that takes this node.
    /// @param least  no timeout is shorter, for a caller that asks only once
    NatsConnection(EngineAddress address, std::shared_ptr<Warnings> warnings, std::chrono::milliseconds least = {});

    /// Waits until there is a connection, or each server has been tried once.
    /// `unreachable`: none answers, or they refuse, in their words. `bad_configuration`: a file cannot be used.
    [[nodiscard]] Result<void> wait_until_tried();
    /// @return false: it was not sent. True does not mean that it arrives.
    bool publish(const NatsOutgoing& message);
    /// Sends the message to JetStream and waits for the answer. A refusal is also reported as a warning.
    /// @return none: no answer came, so nobody knows what was done
    [[nodiscard]] std::optional<JetStreamAnswer> request(const NatsOutgoing& message,
                                                         std::chrono::milliseconds timeout = usual_timeout);
    /// The same for the API of JetStream. @param what  for example "STREAM.INFO.ANEL_orders"
    [[nodiscard]] std::optional<JetStreamAnswer> ask(const std::string& what,
                                                     const nlohmann::json& body = nlohmann::json::object(),
                                                     std::chrono::milliseconds timeout = usual_timeout);
    /// Publishes `{}` to some subjects, and subscribes to others for a moment, to see whether that is permitted.
    /// `unreachable`, with the server's words if it refuses.
    [[nodiscard]] Result<void> try_subjects(const std::vector<std::string>& to_publish,
                                            const std::vector<std::string>& to_subscribe);

    /// The server's `max_payload`, which counts headers, too. Without a connection: that of the last one.
    [[nodiscard]] std::size_t payload_bytes_max() const { return payload_bytes_max_; }
    /// How many connections there have been. If this has changed, messages may have been missed.
    [[nodiscard]] std::uint64_t openings() const { return openings_; }
    /// How much longer than usual an answer may take, because the servers have proved slow or far away.
    [[nodiscard]] std::chrono::milliseconds extra_time() const;
    [[nodiscard]] Warnings& warnings() const { return *warnings_; }
    /// Reports the answer as a warning if it is a refusal. For answers that come to a NatsSubscriber.
    void report_refusal(const JetStreamAnswer& answer) const;

private:
    friend class NatsSubscriber;
    using Socket = std::shared_ptr<NatsSocket>;
    /// The present one; null: none came within `timeout`.
    [[nodiscard]] Socket socket(std::chrono::milliseconds timeout = {});
    /// Checks what a call of the library has returned. @return whether it has worked
    bool worked(natsStatus status, const Socket& used);
    void keep_open(const std::stop_token& stop);
    /// Tries each server once. @param silent  the server to be tried last
    [[nodiscard]] Result<Socket> open(const std::string& silent, const std::stop_token& stop);
    /// log_in() with a timeout that adapts.
    [[nodiscard]] Result<NatsHandle> try_server(const std::string& server);
    /// Returns when this socket has to be replaced.
    void watch(const Socket& current, const std::stop_token& stop);

    const EngineAddress address_;
    const std::shared_ptr<Warnings> warnings_;
    GrowingTimeout login_timeout_;
    GrowingTimeout request_timeout_;
    NatsOptions options_;  ///< of the thread
    std::atomic<std::size_t> payload_bytes_max_ = 0;
    std::atomic<std::uint64_t> openings_ = 0;
    std::mutex mutex_;  ///< guards the next three
    std::condition_variable_any changed_;
    Socket socket_;
    std::optional<Error> failed_;  ///< why the last try has opened none
    std::jthread thread_;          ///< last: starts after all other members are constructed, and ends first
};

/// A subscription that is made again on each new connection. What is sent in between is missed. For one thread at a
/// time.
class NatsSubscriber {
public:
    /// @param connection  must outlive this object
    NatsSubscriber(NatsConnection& connection, std::string subject);
    NatsSubscriber(const NatsSubscriber&) = delete;
    NatsSubscriber& operator=(const NatsSubscriber&) = delete;
    ~NatsSubscriber();

    /// Null: nothing came within `timeout`, or the connection was lost, or nobody listened to a message whose answer
    /// was to come here.
    [[nodiscard]] NatsMessage next(std::chrono::milliseconds timeout);
    /// As NatsConnection::publish(), but the subscription is made first, so that it gets the answer.
    bool publish(const NatsOutgoing& message);
    [[nodiscard]] const std::string& subject() const { return subject_; }

private:
    /// Subscribes on the present connection, unless that was done. @return false: there is none
    bool subscribe(std::chrono::milliseconds timeout);
    void unsubscribe();

    NatsConnection& connection_;
    std::string subject_;
    NatsConnection::Socket socket_;
    NatsSubscription subscription_;
};

/// A subject for answers that nobody else uses.
[[nodiscard]] std::string new_inbox();

}  // namespace anel
