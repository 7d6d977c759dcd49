// A sender that delivers each message exactly once, even if the program restarts.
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

/// The settings that a Producer needs in addition to Options.
struct ProducerOptions {
    /// The state that the program last saved, or an empty string on the first run. A state is one short line of ASCII.
    std::string state{};
    /// A function that saves the given state in place of the previous one. It must not return until the state is
    /// durable. On failure, return an error message. resume() calls this function up to twice, on the caller's thread.
    std::function<tl::expected<void, std::string>(const std::string& state)> save_state{};
    /// The highest message number that earlier runs could have posted, if known. If the ring has more messages than
    /// this, resume() fails with `state_stale` and does not take over the session, so a producer with newer data can
    /// keep running. The failure is recorded in the saved state, so later runs also fail until you save a state from
    /// state_at().
    std::optional<std::uint64_t> max_count{};
};

/// A consistent snapshot of a Producer's progress.
struct Progress {
    std::uint64_t count = 0;  ///< messages 1 through `count` are durable
    Sequence last_sequence;   ///< the ledger sequence of the last acked message, or 0 if unknown
    /// Save this periodically, so that the next run can detect whether a restore has lost these messages. If your
    /// program deletes its messages once they are acked, save this state first or in the same transaction.
    std::string state;
};

/// Sends messages that your program numbers 1, 2, 3, ... and can reread after a restart, such as the rows of a table. A
/// number must refer to the same message in every run. This class is not thread-safe.
///
///     Producer producer{{.nodes = nodes, .client_id = "orders"}, {.state = load(), .save_state = save}};
///     const auto count = producer.resume(30s);  // the number of messages already stored
///     if (!count) return fail(count.error());
///     for (auto number = *count + 1; number <= rows(); ++number) {
///         if (!producer.post(number, row(number))) break;
///     }
///     if (producer.flush(30s)) save(producer.progress().state);
///
/// Unlike a Client, a Producer never skips a message or starts a new session on its own. It stops with an error
/// instead.
class Producer {
public:
    /// Does not connect until resume() is called. `options.client_id` identifies the producer, and must be the same in
    /// every run.
    Producer(Options options, ProducerOptions producer_options);
    /// Closes the producer without waiting. The next run finds out whether the unacked messages were stored.
    ~Producer();
    Producer(const Producer&) = delete;
    Producer& operator=(const Producer&) = delete;

    /// Returns a state for recovering manually from a resume() error. Decide how many messages to treat as already
    /// sent, pass that number as `count`, and save the result once. The next resume() then skips its checks, takes over
    /// the client id in the first ring that responds, and returns `count`.
    [[nodiscard]] static std::string state_at(std::uint64_t count);

    /// Takes over the session from the program's previous run. After this, the previous run can no longer write.
    /// @return the number of the program's messages that the ring has stored. On `timeout`, call resume() again;
    /// last_error() reports the cause. All other errors are permanent:
    /// - `session_retired`: the session has expired, so the count is unknown.
    /// - `other_history`: a backup or a snapshot was restored, and messages covered by the saved state are gone.
    /// - `conflict`: another process has used the client id, the state is missing, or the state or ledger is outdated.
    /// - `state_damaged`, `state_newer`, `state_stale`, `state_not_saved`, `cannot_start`, `wrong_name`: see Code.
    [[nodiscard]] Expected<std::uint64_t> resume(std::chrono::milliseconds timeout);

    /// Queues a message without waiting for its ack. Options::when_full controls whether a full window blocks the call.
    /// @param number  the previous message's number plus one; initially, the result of resume() plus one
    /// @param timestamp  the sort key within a round; by convention, microseconds since 1970
    /// @return on failure, `out_of_order`, `too_large`, `would_block`, or the error that stopped the producer. After a
    /// failure, use the same number for the next call.
    [[nodiscard]] tl::expected<void, Refused> post(std::uint64_t number, std::string_view payload, Timestamp timestamp);
    /// Queues several messages, numbered from `first`, and stops at the first one that is too large.
    /// @return the number of messages queued.
    [[nodiscard]] tl::expected<std::size_t, Refused> post(std::uint64_t first,
                                                          std::span<const std::string_view> payloads,
                                                          Timestamp timestamp);
    /// These overloads use the current time as the timestamp.
    [[nodiscard]] tl::expected<void, Refused> post(std::uint64_t number, std::string_view payload) {
        return post(number, payload, timestamp_now());
    }
    [[nodiscard]] tl::expected<std::size_t, Refused> post(std::uint64_t first,
                                                          std::span<const std::string_view> payloads) {
        return post(first, payloads, timestamp_now());
    }
    /// Waits until there is room in the window or the producer has stopped. Returns false on timeout.
    [[nodiscard]] bool wait_for_capacity(std::chrono::milliseconds timeout);
    /// Waits until all messages are durable. Fails with `timeout`, or with the error that stopped the producer.
    [[nodiscard]] Expected<void> flush(std::chrono::milliseconds timeout);

    /// Returns the current progress. Until resume() succeeds, only `state` is set.
    [[nodiscard]] Progress progress() const;
    /// Returns the maximum message size in bytes that the options and the current node allow, or 0 until resume()
    /// succeeds.
    [[nodiscard]] std::size_t max_message_bytes() const;
    /// Returns the error that permanently stopped the producer, if any. To retry, create a new Producer from the latest
    /// state.
    [[nodiscard]] std::optional<ClientError> ended() const;
    /// Returns the error that is blocking progress, if any. For example, `other_ledger` means that the nodes belong to
    /// a different ring.
    [[nodiscard]] std::optional<ClientError> last_error() const;

private:
    class Body;
    std::unique_ptr<Body> body_;
};

}  // namespace anel::client
