// The client library: sends messages to a ring, and tells what became of each.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "client/options.hpp"
#include "client/outcome.hpp"
#include "common/ids.hpp"
#include "common/result.hpp"

namespace anel::client {

/// Is told the outcome of one message.
using Callback = std::function<void(const Outcome&)>;

/// What happens to the session when the client closes.
enum class Farewell {
    keep,  ///< the session stays in the ledger, and the same client id may come back
    bye,   ///< nothing more comes from this client id and instance, so the ledger may forget its session
};

/// A client of the ring, with a thread of its own. All functions may be called on any thread. In a callback every
/// deadline counts as 0, and the client must not be destroyed there.
///
///     anel::client::Client client{{.nodes = {"127.0.0.1:5000", "127.0.0.1:5001"}, .client_id = "tea"}};
///     auto outcome = client.send("hello", 1, std::chrono::seconds{10});
///     if (std::holds_alternative<anel::client::Durable>(outcome)) ...
///
/// It connects to one node at a time, says hello, and pushes in batches. What is not acked is sent again. When the node
/// is silent, gone, or cannot serve it, the client goes to the next one. It tries for ever; give up with the deadline
/// of flush() or close(). The ledger has the messages in the order of their pushes.
class Client {
public:
    /// Starts at once. The error says what is wrong with the options or the outbox file, or that there are too few
    /// descriptors or threads.
    [[nodiscard]] static Result<std::unique_ptr<Client>> start(Options options);
    /// Does the same, and throws where start() returns an error.
    /// @throws std::invalid_argument
    explicit Client(Options options);
    /// Closes without waiting. Messages without an ack are Unknown, messages that were never sent are Refused. If there
    /// is an outbox file, all of them are Unknown, and the file keeps them.
    ~Client();
    Client(const Client&) = delete;
    Client& operator=(const Client&) = delete;

    /// Pushes one message and waits for its outcome: the quickest way for one message at a time. Not for callbacks,
    /// which cannot wait.
    /// @param timestamp  orders the messages of a round; microseconds since 1970, unless you mean something else
    /// @param deadline  If it passes while the window is full, the message is Refused. If it passes later, the outcome
    /// is Unknown and the client goes on sending the message, so do not send it again. The call may take 5 ms longer,
    /// and with `sync_outbox` until the outbox file is synced.
    [[nodiscard]] Outcome send(std::string_view payload, Timestamp timestamp, std::chrono::milliseconds deadline);
    /// Pushes one message and does not wait for its outcome.
    /// @return ready when the outcome is known. For many messages a callback or post() costs less.
    [[nodiscard]] std::future<Outcome> push(std::string_view payload, Timestamp timestamp);
    /// `callback` is called once, on the client's thread, while no lock is held. It may push, and then does not
    /// wait for room, only for the disk with `sync_outbox`.
    /// @return the message's ordinal, or a refusal; then the callback is not called.
    [[nodiscard]] tl::expected<Ordinal, Refused> push(std::string_view payload, Timestamp timestamp, Callback callback);
    /// Does the same without a callback. Only Options::on_settled tells the outcome.
    [[nodiscard]] tl::expected<Ordinal, Refused> post(std::string_view payload, Timestamp timestamp);
    /// The cheapest way, for one or many messages: it looks at the window once, and writes to the outbox file once. It
    /// stops before a message that is too large. Post that one alone to learn why. Of no messages, count() is 0.
    [[nodiscard]] tl::expected<Taken, Refused> post(std::span<const std::string_view> payloads, Timestamp timestamp);

    /// Waits until the window has room. @return false: the time was over first.
    [[nodiscard]] bool wait_for_room(std::chrono::milliseconds deadline);
    /// Waits until the outcome of all messages is known. @return false: the time was over first.
    [[nodiscard]] bool flush(std::chrono::milliseconds deadline);
    /// Flushes, says `bye` if it is told to, and ends the thread. Messages that are left are treated as in the
    /// destructor. When the thread has ended, another client may use the outbox file.
    /// @return whether each message was Durable or Refused before the deadline (and the bye is durable).
    bool close(std::chrono::milliseconds deadline, Farewell farewell = Farewell::keep);

    /// The client id of the options or of the outbox file, or the random one that was made.
    [[nodiscard]] const std::string& client_id() const;
    /// The present instance. It is random, and changes whenever a session begins anew.
    [[nodiscard]] Instance instance() const;
    /// How many messages of an earlier process the outbox file had. They have the ordinals from 1 to restored().
    [[nodiscard]] std::uint64_t restored() const;
    /// How many messages have no outcome yet.
    [[nodiscard]] std::size_t unsettled() const;
    /// The client cannot go on, for example because another process has its client id. Each push is refused with the
    /// reason.
    [[nodiscard]] bool ended() const;
    /// Why there is no progress now, with the name of the node; empty: there is.
    [[nodiscard]] std::string trouble() const;

private:
    class Shell;
    explicit Client(std::unique_ptr<Shell> shell);
    [[nodiscard]] static Result<std::unique_ptr<Shell>> start_shell(Options options);
    std::unique_ptr<Shell> shell_;
};

}  // namespace anel::client
