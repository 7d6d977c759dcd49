// Reads a stream with a consumer that only this class makes and renews. The library has "ordered consumers" for that,
// but it renews them on its own thread, at moments that its user cannot know.
#pragma once

#include <chrono>
#include <optional>
#include <string>

#include "ring/services/replicated/nats/nats_connection.hpp"
#include "ring/services/replicated/replicated_log.hpp"

namespace anel {

/// A consumer lives on one server, and sends each entry once. While it is silent or behind, single reads replace it. If that
/// lasts, it is left behind, and the servers remove it. Creating one costs the servers several syncs, so slow servers would
/// not survive a new one for each delay. For one thread at a time.
class NatsConsumer {
public:
    NatsConsumer(NatsConnection& connection, std::string stream);

    /// As in ReplicatedLog.
    void subscribe_from(std::uint64_t position);
    /// @param log  is asked for single entries while no consumer works
    [[nodiscard]] std::optional<ReplicatedLog::Entry> next(std::chrono::milliseconds timeout, ReplicatedLog& log);

private:
    using Clock = std::chrono::steady_clock;
    /// Asks for a consumer that begins at `next_`, without waiting for the answer.
    void renew();
    /// Takes an entry, or a control message of the consumer.
    [[nodiscard]] std::optional<ReplicatedLog::Entry> take(NatsMessage message);
    /// Drops what the consumer has sent so far. @return whether it can continue after a few single reads
    [[nodiscard]] bool discard_buffered();
    [[nodiscard]] bool is_silent_for(Clock::duration time) const;
    /// Called when nothing has come for a moment.
    void check_consumer(ReplicatedLog& log);

    NatsConnection& connection_;
    std::string stream_;
    std::optional<NatsSubscriber> consumer_;  ///< each one has a subject of its own
    std::uint64_t opening_ = 0;               ///< of the connection on which it was asked for
    std::uint64_t deliveries_ = 0;            ///< how many entries it has sent
    std::uint64_t delivered_ = 0;             ///< the position of the last one
    bool works_ = false;                      ///< it has lately sent an entry, or a heartbeat while it was not behind
    Clock::time_point heard_;                 ///< when it last did, or was asked for
    Clock::time_point compared_;              ///< when `next_` was last known not to be behind
    std::uint64_t next_ = 1;
    std::uint64_t there_ = 0;  ///< the stream has entries up to here that no consumer has sent
};

}  // namespace anel
