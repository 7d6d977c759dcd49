// A NATS connection that reconnects automatically and reports the servers' rejections.
//
// The reconnect logic in libnats is disabled, because it gives up permanently and silently after two rejected logins.
// Instead, a thread in this class opens a new libnats connection each time.
//
// That thread also moves the connection if its server is cut off from the ledger's leaders. It moves only to a server
// that has just proven that it reaches them, so it stays put during an election, and while the servers are slow.
#pragma once

#include <nlohmann/json.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/base/result.hpp"
#include "store/replication/engine_address.hpp"
#include "store/replication/growing_timeout.hpp"
#include "store/replication/nats/append_gate.hpp"
#include "store/replication/nats/nats.hpp"
#include "store/replication/nats/nats_socket.hpp"
#include "store/replication/warnings.hpp"

namespace anel {

// Connects and authenticates to one NATS server, using TLS, certificates, passwords, JWTs or nkeys.

/// What a `creds` file holds. The JWT is empty for a plain nkey.
struct NatsCredentials {
    std::string jwt;
    std::string seed;
};

/// Not thread-safe.
class NatsLogin {
public:
    explicit NatsLogin(EngineAddress address) : address_{std::move(address)} {}

    /// Makes one connection attempt, with the credentials that are on disk now. Returns null if the server does not
    /// respond. Fails with `unreachable` if the server rejects this node or its certificate is invalid, and with
    /// `bad_configuration` if a file is unusable or the server needs no login.
    /// @param server  one of EngineAddress::servers
    /// @param timeout  the login timeout. The connection is later closed if a write blocks for twice this long
    Result<NatsHandle> to(const std::string& server, std::chrono::milliseconds timeout);
    /// Tries to connect without credentials, because a server may announce a login and still let anybody in. Returns
    /// false if the server does not respond, and fails with `bad_configuration` if it accepts the connection. Servers
    /// on loopback always pass, and so do all with `allow_anonymous`.
    Result<bool> refuses_strangers(const std::string& server, std::chrono::milliseconds timeout) const;

private:
    EngineAddress address_;
    NatsCredentials credentials_;  ///< libnats asks for them at each login
    NatsOptions options_;          ///< reused while the files stay the same, because loading the system's CAs is slow
    std::string files_;            ///< the text from which the options were made
};

/// Thread-safe. While disconnected, calls fail immediately and nothing is queued.
class NatsConnection {
public:
    /// Requests sent during an election are never answered, so retry early. extra_time() is added to every request
    /// timeout.
    static constexpr std::chrono::milliseconds usual_timeout{500};

    /// Starts connecting to the first listed server that accepts this node.
    /// @param least  the minimum timeout, for callers that do not retry
    /// @param recent  shared with the node's other connection
    NatsConnection(EngineAddress address, std::shared_ptr<Warnings> warnings, std::chrono::milliseconds least = {},
                   std::shared_ptr<RecentAnswers> recent = std::make_shared<RecentAnswers>());

    /// Waits until connected, or until every server has been tried once. Fails with `unreachable` if no server responds
    /// or accepts the login, or with `bad_configuration` if a file is unusable.
    Result<void> wait_until_tried();
    /// Returns false if the message was not sent. A true result does not guarantee delivery.
    bool publish(const NatsOutgoing& message);
    /// Sends a request to JetStream and waits for the response. A rejection is also reported as a warning.
    /// @return nullopt if there was no response, in which case the outcome is unknown
    [[nodiscard]] std::optional<JetStreamAnswer> request(const NatsOutgoing& message,
                                                         std::chrono::milliseconds timeout = usual_timeout);
    /// Sends a request without waiting, and returns the queue that receives its response.
    /// @param gate  if it is closed, the request fails as it does without a connection
    [[nodiscard]] std::shared_ptr<NatsQueue> begin_request(NatsOutgoing message, AppendGate* gate = nullptr);
    /// Like request(), for the JetStream API.
    /// @param what  for example "STREAM.INFO.ANEL_orders"
    [[nodiscard]] std::optional<JetStreamAnswer> ask(const std::string& what,
                                                     const nlohmann::json& body = nlohmann::json::object(),
                                                     std::chrono::milliseconds timeout = usual_timeout);
    /// Creates a replicated stream. A server without a cluster gets one replica, but only if it is the only one listed, and with `unchecked`.
    /// @param config  JetStream's stream configuration, without `num_replicas`
    [[nodiscard]] std::optional<JetStreamAnswer> create_stream(nlohmann::json config,
                                                               std::chrono::milliseconds timeout);
    /// Returns the log's STREAM.INFO, which may be a second old. Waits up to a second for it.
    [[nodiscard]] std::optional<JetStreamAnswer> recent_log_info();
    /// Tests permissions by publishing `{}` to some subjects and briefly subscribing to others. Fails with
    /// `unreachable` and the server's message if permission is denied.
    Result<void> try_subjects(const std::vector<std::string>& to_publish, const std::vector<std::string>& to_subscribe);

    /// The `max_payload` of the current or most recent server. The limit includes headers.
    [[nodiscard]] std::size_t payload_bytes_max() const { return payload_bytes_max_; }
    /// The size of the largest message that can also be read back. JetStream returns a message in base64, inside some
    /// JSON. A leaf node closes its link to the hub if that answer exceeds `max_payload` (seen with nats-server 2.15.1).
    [[nodiscard]] std::size_t stored_bytes_max() const {
        constexpr std::size_t wrapping_bytes = 1024;
        return (std::max(payload_bytes_max(), wrapping_bytes) - wrapping_bytes) / 4 * 3;
    }
    /// The number of connections opened so far. If it changes, messages may have been missed.
    [[nodiscard]] std::uint64_t openings() const { return openings_; }
    /// Increases within a few seconds after the log loses or changes its leader. Pending appends may then be lost.
    [[nodiscard]] std::uint64_t leader_changes() const { return leader_changes_; }
    /// The time added to each timeout because the servers have been slow to respond.
    [[nodiscard]] std::chrono::milliseconds extra_time() const;
    [[nodiscard]] Warnings& warnings() const { return *warnings_; }
    /// Raises a warning if the response is a rejection. request() does this itself.
    void report_refusal(const JetStreamAnswer& answer) const;

private:
    friend class NatsSubscriber;
    using Socket = std::shared_ptr<NatsSocket>;
    /// Returns the current socket, or null if there is no connection within `timeout`.
    [[nodiscard]] Socket socket(std::chrono::milliseconds timeout = {});
    /// Starts reconnecting if this socket has closed. Call this after a failure.
    void check(const Socket& used);
    void keep_open(const std::stop_token& stop);
    /// Tries to connect to each server once.
    /// @param silent  a server that has stopped responding, which is tried last
    Result<Socket> open(const std::string& silent, const std::stop_token& stop);
    /// Logs in, and reports a refusal.
    Result<NatsHandle> log_in(const std::string& server);
    /// Calls log_in() with an adaptive timeout.
    Result<NatsHandle> try_server(const std::string& server);
    /// Returns when this socket has to be replaced.
    /// @return a socket to a better server, or null if the caller has to open one
    [[nodiscard]] Socket watch(NatsSocket& current, const std::stop_token& stop);
    /// Returns a socket to the next server in turn if that server is better than the current one, and otherwise null.
    [[nodiscard]] Socket try_alternative(NatsSocket& current);

    const EngineAddress address_;
    const std::shared_ptr<Warnings> warnings_;
    const std::shared_ptr<RecentAnswers> recent_;
    GrowingTimeout login_timeout_;
    GrowingTimeout request_timeout_;
    NatsLogin login_{address_};           ///< used only by the thread
    bool was_refused_ = false;            ///< used only by the thread
    std::size_t alternatives_tried_ = 0;  ///< used only by the thread
    std::atomic<std::size_t> payload_bytes_max_ = 0;
    std::atomic<std::uint64_t> openings_ = 0;
    std::atomic<std::uint64_t> leader_changes_ = 0;
    std::mutex mutex_;  ///< guards the next three members
    std::condition_variable_any changed_;
    Socket socket_;
    std::optional<Error> failed_;  ///< why the last connection attempt failed
    std::jthread thread_;          ///< declared last because it uses the other members
};

/// A subscription that is renewed after each reconnect. Messages sent in between are missed. Only interrupt() is thread-safe.
class NatsSubscriber {
public:
    /// @param connection  must outlive this object
    NatsSubscriber(NatsConnection& connection, std::string subject);
    NatsSubscriber(const NatsSubscriber&) = delete;
    NatsSubscriber& operator=(const NatsSubscriber&) = delete;
    ~NatsSubscriber();

    /// Returns null on timeout, on a lost connection, or if a request had no responders.
    [[nodiscard]] NatsMessage next(std::chrono::milliseconds timeout);
    /// Makes next() return early, unless it is waiting for a connection.
    void interrupt();
    /// Like NatsConnection::publish(), but subscribes first so that the response is received.
    bool publish(const NatsOutgoing& message);
    /// Makes a round trip to the server. On success, next() returns all earlier messages without waiting.
    [[nodiscard]] bool flush();
    [[nodiscard]] const std::string& subject() const { return subject_; }

private:
    /// Subscribes on the current connection if necessary. Returns false if disconnected.
    bool subscribe(std::chrono::milliseconds timeout);
    void unsubscribe();

    NatsConnection& connection_;
    std::string subject_;
    NatsConnection::Socket socket_;
    NatsSubscription subscription_;
    std::mutex mutex_;  ///< held to replace `queue_`, and to use it from another thread
    std::shared_ptr<NatsQueue> queue_;
};

}  // namespace anel
