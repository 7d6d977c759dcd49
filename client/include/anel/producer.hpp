// A sender whose messages are written exactly once, also across its own restarts.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <anel/options.hpp>
#include <anel/outcome.hpp>

namespace anel::client {

/// What a Producer needs besides the Options of a client.
struct ProducerOptions {
    /// The last state that the program has stored; empty at its first run. A state is one short line of ASCII.
    std::string state{};
    /// Must store this state in place of the last one, and return only when it would survive a power cut. resume()
    /// calls it up to twice, on the caller's thread. @return an error if it could not: the reason, for people
    std::function<tl::expected<void, std::string>(const std::string& state)> save_state{};
    /// The highest number that earlier runs can have posted, if the program knows it. If the ring has more, resume()
    /// fails with `state_stale`, and the producer with the newer data is not disturbed. It saves a state with which every
    /// later run fails too, until a person stores state_at().
    std::optional<std::uint64_t> max_count{};
};

/// How far a Producer has come. The three fields belong to the same moment.
struct Progress {
    std::uint64_t count = 0;  ///< the messages from 1 to this one are durable
    Sequence last_sequence;   ///< the ledger sequence of the last message that was acked; 0: none is known
    /// Store it now and then, so that the next run notices a restore that has lost these messages. A program that
    /// deletes its own copy of a message must store a state that counts it, first or in the same transaction.
    std::string state;
};

/// Sends messages that a program numbers 1, 2, 3, ... and can read again after a restart, such as the rows of a table.
/// A number must stand for the same message in every run. For one thread at a time.
///
///     Producer producer{{.nodes = nodes, .client_id = "orders"}, {.state = load(), .save_state = save}};
///     const auto count = producer.resume(30s);  // how many of them the ring has
///     if (!count) return fail(count.error());
///     for (auto number = *count + 1; number <= rows(); ++number) {
///         if (!producer.post(number, row(number))) break;
///     }
///     if (producer.flush(30s)) save(producer.progress().state);
///
/// It never skips a message, and never begins a new session by itself. It ends where a Client would do either.
class Producer {
public:
    /// Does nothing until resume(). @param options  `client_id` is the producer's name, the same in every run
    Producer(Options options, ProducerOptions producer_options);
    /// Closes without waiting. The next run learns what became of the messages without an ack.
    ~Producer();
    Producer(const Producer&) = delete;
    Producer& operator=(const Producer&) = delete;

    /// A state with which resume() asks nothing, takes the name over in the first ring that answers, and returns
    /// `count`. Store it once, when a person has decided how to go on after an error of resume().
    [[nodiscard]] static std::string state_at(std::uint64_t count);

    /// Takes the session over from the last run, which can write nothing from then on.
    /// @return how many of the program's messages the ring has. After `timeout` call it again; last_error() says why it
    /// waits. All other errors are final:
    /// - `session_retired`: the ring has forgotten the session, so it cannot tell.
    /// - `other_history`: a backup or a snapshot was restored, and messages that the state counts are gone.
    /// - `conflict`: another process has used the name, or the state is missing or an old copy, or the ledger is.
    /// - `state_damaged`, `state_newer`, `state_stale`, `state_not_saved`, `cannot_start`, `wrong_name`: see Code.
    [[nodiscard]] Expected<std::uint64_t> resume(std::chrono::milliseconds timeout);

    /// Adds a message, and does not wait for its ack. Options::when_full says whether it waits for capacity.
    /// @param number  one more than that of the last message, or than the count of resume()
    /// @param timestamp  orders the messages of a round; microseconds since 1970, unless you mean something else
    /// @return `out_of_order`, `too_large`, `would_block`, or why the producer has ended. The number is not used then.
    [[nodiscard]] tl::expected<void, Refused> post(std::uint64_t number, std::string_view payload, Timestamp timestamp);
    /// The same for many messages, numbered from `first`.
    /// @return how many were added: all, or those before one that is too large.
    [[nodiscard]] tl::expected<std::size_t, Refused> post(std::uint64_t first,
                                                          std::span<const std::string_view> payloads,
                                                          Timestamp timestamp);
    /// The same two calls with the current time as the timestamp.
    [[nodiscard]] tl::expected<void, Refused> post(std::uint64_t number, std::string_view payload) {
        return post(number, payload, timestamp_now());
    }
    [[nodiscard]] tl::expected<std::size_t, Refused> post(std::uint64_t first,
                                                          std::span<const std::string_view> payloads) {
        return post(first, payloads, timestamp_now());
    }
    /// Waits until the window has capacity, or the producer has ended. @return false if the timeout passed first.
    [[nodiscard]] bool wait_for_capacity(std::chrono::milliseconds timeout);
    /// Waits until all messages are durable. @return `timeout`, or why the producer has ended.
    [[nodiscard]] Expected<void> flush(std::chrono::milliseconds timeout);

    /// Until resume() has succeeded, this has only the last state.
    [[nodiscard]] Progress progress() const;
    /// The largest message in bytes that the options and the present node allow; 0 until resume() has succeeded.
    [[nodiscard]] std::size_t max_message_bytes() const;
    /// Why the producer has stopped for good; none while it can go on. A new one may try with the last state.
    [[nodiscard]] std::optional<ClientError> ended() const;
    /// Why it makes no progress, for example `other_ledger` if the nodes are of another ring; none if all is well.
    [[nodiscard]] std::optional<ClientError> last_error() const;

private:
    class Body;
    std::unique_ptr<Body> body_;
};

}  // namespace anel::client
