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
    /// durable. On failure, return an error message. The producer calls this function up to twice, on the caller's thread:
    /// in resume(), or once the messages that were posted again have been compared.
    std::function<std::expected<void, std::string>(const std::string& state)> save_state{};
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
///     auto producer = Producer::open(options, {.state = load(), .save_state = save}).value();
///     const auto count = producer.resume(30s);  // the number of messages that need not be posted again
///     if (!count) return fail(count.error());
///     for (auto number = *count + 1; number <= rows(); ++number) {
///         if (!producer.post(number, row(number))) break;
///     }
///     if (producer.flush(30s)) save(producer.progress().state);
///
/// If the ring has more messages than the saved state covers, post them again. The producer compares them with the log
/// instead of sending them, and stops with `state_stale` if one differs.
///
/// Unlike a Client, a Producer never skips a message or starts a new session on its own. It stops with an error
/// instead (see ended()). Calls that list no errors cannot fail.
class Producer {
public:
    /// Does not connect until resume() is called. `options.client_id` identifies the producer, and must be the same in
    /// every run. Returns `cannot_start` if the options are invalid, or if the id or `save_state` is missing.
    static Expected<Producer> open(Options options, ProducerOptions producer_options);
    Producer(Producer&&) noexcept = default;
    Producer& operator=(Producer&&) noexcept = default;
    /// Unless close() was called, waits up to 10 s for the pending acks, and warns of the rest, as a Client does.
    ~Producer() = default;

    /// Returns a state for recovering manually from a resume() error. Decide how many messages to treat as already
    /// sent, pass that number as `count`, and save the result once. The next resume() then skips its checks, takes over
    /// the client id in the first ring that responds, and returns `count`.
    [[nodiscard]] static std::string state_at(std::uint64_t count);

    /// Takes over the session from the program's previous run. After this, the previous run can no longer write.
    /// @return the number of the last message that is known to be stored as the program has it. On `timeout`, call resume() again;
    /// last_error() reports the cause. All other errors are permanent:
    /// - `session_retired`: the session has expired, so the count is unknown.
    /// - `other_history`: a backup or a snapshot was restored, and lacks the saved state's messages or its session.
    /// - `conflict`: another process has used the client id, the state is missing, or the state or ledger is outdated.
    /// - `state_damaged`, `state_newer`, `state_stale`, `state_not_saved`, `cannot_start`, `wrong_name`, `needs_key`, `forked`.
    Expected<std::uint64_t> resume(std::chrono::milliseconds timeout);

    /// Queues a message without waiting for its ack. Options::when_full controls whether a full window blocks the call.
    /// @param number  the previous message's number plus one; initially, the result of resume() plus one
    /// @param timestamp  the sort key within a round; by convention, microseconds since 1970
    /// @return the message's ordinal, as Options::on_settled reports it. Fails with `out_of_order`, `too_large`,
    /// `would_block`, `closed` before resume(), or the error of ended(). After a failure, use the same number again.
    std::expected<Ordinal, Refused> post(std::uint64_t number, std::string_view payload, Timestamp timestamp);
    /// Queues several messages, numbered from `first`, and stops at the first one that is too large.
    /// @return the messages that were queued, or the error of the first one.
    std::expected<Taken, Refused> post(std::uint64_t first, std::span<const std::string_view> payloads,
                                       Timestamp timestamp);
    /// These overloads use the current time as the timestamp.
    std::expected<Ordinal, Refused> post(std::uint64_t number, std::string_view payload) {
        return post(number, payload, timestamp_now());
    }
    std::expected<Taken, Refused> post(std::uint64_t first, std::span<const std::string_view> payloads) {
        return post(first, payloads, timestamp_now());
    }
    /// Waits until there is room in the window or the producer has stopped. Returns false on timeout.
    [[nodiscard]] bool wait_for_capacity(std::chrono::milliseconds timeout);
    /// Waits until all messages are durable. Fails with `timeout`, `closed` before resume(), or the error of ended().
    Expected<void> flush(std::chrono::milliseconds timeout);
    /// Flushes, and stops the producer. The next run finds out whether the unacked messages were stored.
    /// @return true if flush() succeeded
    bool close(std::chrono::milliseconds timeout);

    /// Returns the current progress. Until resume() succeeds, and in a forked child, only `state` is set.
    [[nodiscard]] Progress progress() const;
    /// Returns the maximum message size in bytes that the options and the current node allow, or 0 until resume()
    /// succeeds.
    [[nodiscard]] std::size_t max_message_bytes() const;
    /// Returns the error that permanently stopped the producer, if any: one that resume() lists, or `too_large` or
    /// `malformed` if a node rejected a message. To retry, open a new Producer from the latest state.
    [[nodiscard]] std::optional<ClientError> ended() const;
    /// Returns the error that is blocking progress, if any. For example, `other_ledger` means that the nodes belong to
    /// a different ring.
    [[nodiscard]] std::optional<ClientError> last_error() const;

private:
    friend void trust_count(Producer& producer);
    class Body;
    explicit Producer(std::unique_ptr<Body, void (*)(Body*)> body);
    std::unique_ptr<Body, void (*)(Body*)> body_;
};

}  // namespace anel::client
