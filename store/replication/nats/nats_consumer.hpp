// Reads a stream through a consumer that this class creates and renews. We avoid the ordered consumers in libnats,
// because the library renews them on its own thread at unpredictable times.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "store/replication/log/replicated_log.hpp"
#include "store/replication/nats/nats_connection.hpp"

namespace anel {

/// A JetStream consumer runs on one server and delivers each entry once. While the consumer is unresponsive or lagging,
/// we fetch entries individually instead. If the problem persists, we create a new consumer, and the servers delete the
/// old one. Creating a consumer costs several syncs, so replacing it on every delay would overwhelm slow servers. Not
/// thread-safe.
class NatsConsumer {
public:
    NatsConsumer(NatsConnection& connection, std::string stream);

    /// See ReplicatedLog::subscribe_from().
    void subscribe_from(std::uint64_t position);
    /// @param log  used to fetch entries individually while the consumer is unavailable
    [[nodiscard]] std::optional<ReplicatedLog::Entry> next(std::chrono::milliseconds timeout, ReplicatedLog& log);

private:
    using Clock = std::chrono::steady_clock;
    /// Requests a consumer that starts at `next_`, without waiting for the response.
    void renew();
    /// Handles an entry or a control message from the consumer.
    [[nodiscard]] std::optional<ReplicatedLog::Entry> take(NatsMessage message);
    /// Discards buffered entries. Returns true if the consumer is within a few entries of `next_` and can be reused.
    [[nodiscard]] bool discard_buffered();
    [[nodiscard]] bool is_silent_for(Clock::duration time) const;
    /// Called after a short period without deliveries.
    void check_consumer(ReplicatedLog& log);

    NatsConnection& connection_;
    std::string stream_;
    std::optional<NatsSubscriber> consumer_;  ///< each consumer has its own subject
    std::uint64_t opening_ = 0;               ///< the connection on which the consumer was requested
    std::uint64_t deliveries_ = 0;            ///< the number of entries delivered
    std::uint64_t delivered_ = 0;             ///< the position of the last delivered entry
    bool works_ = false;                      ///< whether the consumer is responsive and keeping up with the stream
    Clock::time_point heard_;                 ///< when the consumer was last active, or was requested
    Clock::time_point compared_;              ///< when we last received an entry or checked for the end of the stream
    int silent_renewals_ = 0;  ///< consecutive consumers that never became active; each doubles the next timeout
    std::uint64_t next_ = 1;
    std::uint64_t stream_end_ = 0;  ///< the stream has undelivered entries up to this position
};

}  // namespace anel
