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

/// Receives the outcome of one message. It must not throw: an exception would terminate the program.
using Callback = std::function<void(const Outcome&)>;

/// What happens to the session when the client closes.
enum class OnClose {
    keep_session,  ///< keep the session in the ledger, so that the same client id can be used again
    end_session,   ///< this client will send nothing more, so the ledger can delete its session
};

/// Sends messages to a ring from a background thread. All member functions are thread-safe. Inside a callback, every
/// timeout is treated as 0, and the client must not be destroyed.
///
///     auto client = anel::client::Client::open({.nodes = {"127.0.0.1:5001"}, .client_id = "tea"}).value();
///     auto outcome = client.send("hello", std::chrono::seconds{10});
///     if (std::holds_alternative<anel::client::Durable>(outcome)) ...
///
/// The client uses one node at a time, sends messages in batches, and resends them until they are acked. Messages are
/// stored in the order in which they were pushed. If the node is down, unresponsive or unable to accept messages, the
/// client fails over to the next one. It retries forever; to give up, use the timeout of flush() or close().
///
/// The client uses the ring of the first node that responds, and skips any nodes that belong to a different ring. After
/// a few messages, the client reconnects to the token holder (see Options::stay).
///
/// A Client does not persist anything. For exactly-once delivery across restarts of your program, use a Producer, or
/// pass an idempotency key to send().
///
/// Errors of send(), push() and post():
/// - `too_large`, `would_block`, `malformed`: only this message is Refused.
/// - `closed`, `forked`, `conflict`, `wrong_name`, `needs_key`, `session_retired`: the client has stopped (see ended()). Messages
///   in flight are Unknown, and the others are Refused. An ephemeral client continues after `session_retired`.
/// - `other_history`: the messages that were in flight during a restore are Unknown (see Options::on_lost).
/// - If send() or close() times out, the outcome has the code of last_error(), or else `timeout` or `closed`.
///
/// Calls that list no errors cannot fail. In a forked child, they return immediately, with empty values.
class Client {
public:
    /// Starts connecting. Returns `cannot_start` if the options are invalid, or if the process has run out of file
    /// descriptors or threads.
    static Expected<Client> open(Options options);
    Client(Client&&) noexcept = default;
    Client& operator=(Client&&) noexcept = default;
    /// Unless close() was called, waits up to 10 s for the pending acks, and then closes the client. If any message had
    /// no ack, Options::on_warning gets their number. To avoid the wait, call close() with a timeout of 0.
    ~Client() = default;

    /// Pushes one message and waits for its outcome. This is the fastest way to send one message at a time. Do not call
    /// it from a callback, because callbacks cannot block.
    /// @param timestamp  the sort key within a round; by convention, microseconds since 1970
    /// @param timeout  If the timeout expires while the window is full, the message is Refused. If it expires later,
    /// the outcome is Unknown and the client keeps retrying, so do not resend the message. The call may overrun the
    /// timeout by 5 ms.
    [[nodiscard]] Outcome send(std::string_view payload, Timestamp timestamp, std::chrono::milliseconds timeout);
    /// Like send(), but stores the message only once for its key, even if another process repeats the call. A repeat
    /// returns the sequence of the original, so it is safe to call this again after Unknown. The ring remembers each
    /// key for at least two minutes, and always the last 100,000. It shares them with plain text's `key=`.
    ///
    /// The message is stored after all messages that were Durable before the call, and before all that are pushed once
    /// it is Durable. It is not ordered with messages that are pending at the same time.
    /// @param idempotency_key  1 to 255 bytes that name the event, such as "order-17"; otherwise, `malformed`
    /// @return Refused with `idempotency_conflict` if the key was used for a different payload. The client continues.
    [[nodiscard]] Outcome send(std::string_view payload, Timestamp timestamp, std::chrono::milliseconds timeout,
                               std::string_view idempotency_key);
    /// Pushes one message without waiting for its outcome. For high volumes, a callback or post() is more efficient.
    /// @return a future that becomes ready when the outcome is known.
    [[nodiscard]] std::future<Outcome> push(std::string_view payload, Timestamp timestamp);
    /// Pushes one message and passes its outcome to `callback`, which runs once on the client's thread. The callback
    /// may push more messages, but those pushes do not block when the window is full.
    /// @return the message's ordinal, or Refused, in which case the callback is not called.
    std::expected<Ordinal, Refused> push(std::string_view payload, Timestamp timestamp, Callback callback);
    /// Like push(), but without a callback. Only Options::on_settled reports the outcome.
    std::expected<Ordinal, Refused> post(std::string_view payload, Timestamp timestamp);
    /// Posts several messages at once. This is the most efficient way to send, because the window is checked only once.
    /// It stops at the first message that is too large; post that message on its own to get the error. For an empty
    /// span, count() is 0.
    std::expected<Taken, Refused> post(std::span<const std::string_view> payloads, Timestamp timestamp);

    /// These overloads use the current time as the timestamp.
    [[nodiscard]] Outcome send(std::string_view payload, std::chrono::milliseconds timeout) {
        return send(payload, timestamp_now(), timeout);
    }
    [[nodiscard]] Outcome send(std::string_view payload, std::chrono::milliseconds timeout,
                               std::string_view idempotency_key) {
        return send(payload, timestamp_now(), timeout, idempotency_key);
    }
    [[nodiscard]] std::future<Outcome> push(std::string_view payload) { return push(payload, timestamp_now()); }
    std::expected<Ordinal, Refused> push(std::string_view payload, Callback callback) {
        return push(payload, timestamp_now(), std::move(callback));
    }
    std::expected<Ordinal, Refused> post(std::string_view payload) { return post(payload, timestamp_now()); }
    std::expected<Taken, Refused> post(std::span<const std::string_view> payloads) {
        return post(payloads, timestamp_now());
    }

    /// Waits until there is room in the window or the client has stopped. Returns false on timeout.
    [[nodiscard]] bool wait_for_capacity(std::chrono::milliseconds timeout);
    /// Waits until the outcome of every message is known, even if it is a failure. Fails with `timeout` or `forked`.
    Expected<void> flush(std::chrono::milliseconds timeout);
    /// Flushes, ends the session if `on_close` requests it, and stops the background thread. Remaining messages are
    /// reported as Unknown if they were sent, and as Refused otherwise.
    /// @return true if every message became Durable or Refused before the timeout, and none was Lost. With
    /// `end_session`, the ring must also have confirmed that the session has ended, unless the id was never claimed (see
    /// Options::claim_at_start). False in a forked child.
    bool close(std::chrono::milliseconds timeout, OnClose on_close = OnClose::keep_session);

    /// Returns the client id, which is generated if the options did not specify one.
    [[nodiscard]] const std::string& client_id() const;
    /// Returns the address of the node that the client is using or trying.
    [[nodiscard]] std::string node() const;
    /// Returns the current instance: a random number that changes with each new session.
    [[nodiscard]] Instance instance() const;
    /// Returns the id of the ring's ledger, or 0 until a node has responded. A restore or an adoption changes it.
    [[nodiscard]] LedgerId ledger() const;
    /// Returns the number of messages whose outcome is not yet known.
    [[nodiscard]] std::size_t unsettled() const;
    /// Returns the maximum message size in bytes. This is Options::message_bytes, or the node's limit if that is known
    /// to be lower (see Options::claim_at_start).
    [[nodiscard]] std::size_t max_message_bytes() const;
    /// Returns the error that permanently stopped the client, if any. All further pushes are refused with it.
    [[nodiscard]] std::optional<ClientError> ended() const;
    /// Returns the error that is blocking progress or that stopped the client, if any. Its text includes the node's
    /// address.
    [[nodiscard]] std::optional<ClientError> last_error() const;

private:
    friend Shell& shell_of(Client& client) { return *client.shell_; }
    explicit Client(std::unique_ptr<Shell, void (*)(Shell*)> shell);
    std::unique_ptr<Shell, void (*)(Shell*)> shell_;
};

}  // namespace anel::client
