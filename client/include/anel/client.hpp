// The client library: sends messages to a ring, and reports the outcome of each.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <anel/ids.hpp>
#include <anel/options.hpp>
#include <anel/outcome.hpp>

namespace anel::client {

class Shell;  ///< not part of the interface

/// Receives the outcome of one message. It must not throw: nothing catches that, so the program would end.
using Callback = std::function<void(const Outcome&)>;

/// What happens to the session when the client closes.
enum class OnClose {
    keep_session,  ///< the session stays in the ledger, and the same client id may come back
    end_session,   ///< this client id and instance send nothing more, so the ledger may forget the session
};

/// A client of the ring, with a thread of its own. All functions may be called on any thread. In a callback every
/// timeout counts as 0, and the client must not be destroyed there.
///
///     anel::client::Client client{{.nodes = {"127.0.0.1:5000", "127.0.0.1:5001"}, .client_id = "tea"}};
///     auto outcome = client.send("hello", std::chrono::seconds{10});
///     if (std::holds_alternative<anel::client::Durable>(outcome)) ...
///
/// It connects to one node at a time, says hello, and pushes in batches. Messages that are not acked are sent again.
/// When the node is silent, gone, or cannot serve it, the client goes to the next one. It retries for ever; use the
/// timeout of flush() or close() to give up. The ledger has the messages in the order of their pushes. The client stays
/// with the ring of the first node that answers, and passes over nodes of any other. While it is busy it redirects
/// to the holder of the token (Options::stay).
///
/// It stores nothing. A program whose messages must be written exactly once across its own restarts uses a Producer.
class Client {
public:
    /// Starts a client. The error says what is wrong with the options, or that the process has run
    /// out of descriptors or threads.
    [[nodiscard]] static Expected<std::unique_ptr<Client>> start(Options options);
    /// Like start(), but throws instead of returning an error.
    /// @throws std::invalid_argument
    explicit Client(Options options);
    /// Closes without waiting. Messages without an ack are Unknown, messages that were never sent are Refused.
    ~Client();
    Client(const Client&) = delete;
    Client& operator=(const Client&) = delete;

    /// Pushes one message and waits for its outcome: the quickest way to send one message at a time. Do not use it in a
    /// callback, which cannot wait.
    /// @param timestamp  orders the messages of a round; microseconds since 1970, unless you mean something else
    /// @param timeout  If it passes while the window is full, the message is Refused. If it passes later, the outcome
    /// is Unknown and the client keeps sending the message, so do not send it again. The call may overrun the timeout
    /// by 5 ms.
    [[nodiscard]] Outcome send(std::string_view payload, Timestamp timestamp, std::chrono::milliseconds timeout);
    /// Pushes one message and does not wait for its outcome.
    /// @return a future that is ready when the outcome is known. For many messages a callback or post() costs less.
    [[nodiscard]] std::future<Outcome> push(std::string_view payload, Timestamp timestamp);
    /// `callback` is called once, on the client's thread, while no lock is held. It may push. Such a push never waits
    /// for capacity.
    /// @return the message's ordinal, or a refusal, in which case the callback is not called.
    [[nodiscard]] tl::expected<Ordinal, Refused> push(std::string_view payload, Timestamp timestamp, Callback callback);
    /// Like push(), but without a callback. Only Options::on_settled reports the outcome.
    [[nodiscard]] tl::expected<Ordinal, Refused> post(std::string_view payload, Timestamp timestamp);
    /// The cheapest way to send one or many messages: it checks the window once. It
    /// stops before a message that is too large. Post that one alone to learn why. For an empty span, count() is 0.
    [[nodiscard]] tl::expected<Taken, Refused> post(std::span<const std::string_view> payloads, Timestamp timestamp);

    /// The same calls with the current time as the timestamp.
    [[nodiscard]] Outcome send(std::string_view payload, std::chrono::milliseconds timeout) {
        return send(payload, timestamp_now(), timeout);
    }
    [[nodiscard]] std::future<Outcome> push(std::string_view payload) { return push(payload, timestamp_now()); }
    [[nodiscard]] tl::expected<Ordinal, Refused> push(std::string_view payload, Callback callback) {
        return push(payload, timestamp_now(), std::move(callback));
    }
    [[nodiscard]] tl::expected<Ordinal, Refused> post(std::string_view payload) {
        return post(payload, timestamp_now());
    }
    [[nodiscard]] tl::expected<Taken, Refused> post(std::span<const std::string_view> payloads) {
        return post(payloads, timestamp_now());
    }

    /// Waits until the window has capacity. @return false if the timeout passed first.
    [[nodiscard]] bool wait_for_capacity(std::chrono::milliseconds timeout);
    /// Waits until the outcome of all messages is known. @return false if the timeout passed first.
    [[nodiscard]] bool flush(std::chrono::milliseconds timeout);
    /// Flushes, says `bye` if `on_close` asks for it, and ends the thread. Messages that are left are treated as in the
    /// destructor.
    /// @return whether each message was Durable or Refused before the timeout (and the bye is durable), and no
    /// message was Lost.
    bool close(std::chrono::milliseconds timeout, OnClose on_close = OnClose::keep_session);

    /// The client id of the options, or the generated one.
    [[nodiscard]] const std::string& client_id() const;
    /// The current instance. It is random, and changes whenever a new session begins.
    [[nodiscard]] Instance instance() const;
    /// How many messages have no outcome yet.
    [[nodiscard]] std::size_t unsettled() const;
    /// The largest message in bytes that the options and the node allow. Until a node has answered, that of the options.
    [[nodiscard]] std::size_t max_message_bytes() const;
    /// Whether the client has stopped for good, for example because another process has its client id. Every push is
    /// then refused with the reason.
    [[nodiscard]] bool ended() const;
    /// Why the client makes no progress, or has ended; none if all is well. The text names the present node.
    [[nodiscard]] std::optional<ClientError> last_error() const;

private:
    explicit Client(std::unique_ptr<Shell> shell);
    std::unique_ptr<Shell> shell_;
};

}  // namespace anel::client
