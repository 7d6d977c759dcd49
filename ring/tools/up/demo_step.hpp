// Keeps the demo clients in lockstep, so that each round contains the same message number from every client.
#pragma once

#include <chrono>
#include <optional>
#include <random>

#include "anel/ids.hpp"

namespace anel::command {

/// All clients receive their acks together, and send their next messages within half an interval of each other. The
/// ring's `linger` setting makes it wait longer than that, so all of these messages go into the same round. The result
/// is about one round per interval.
///
/// A client can still miss a round, for example if its node is killed. Suppose that the other clients' message 4 is in
/// round 7, but this client's message 4 is in round 8. The client then catches up by sending both messages 5 and 6 in
/// round 9.
class DemoStep {
public:
    using Time = std::chrono::microseconds;

    /// @param before  the ring's latest round when the clients started, or nullopt if they did not start together
    explicit DemoStep(std::optional<Round> before) : last_{before} {}

    /// Returns the `linger` setting that the ring needs.
    [[nodiscard]] static Time linger(Time interval) { return interval * 8 / 10; }
    /// Returns a random delay between receiving an ack and sending the next message. The delay is never 0, so that the
    /// ring has time to become idle.
    [[nodiscard]] static Time pause(Time interval, std::mt19937_64& random) {
        return interval / 10 + Time{std::uniform_int_distribution<Time::rep>{0, interval.count() / 2}(random)};
    }

    /// Call this when the last message is acked. Returns how many messages to send next.
    [[nodiscard]] std::uint64_t acked(Round round) {
        const auto rounds = last_ && round > *last_ ? round.value - last_->value : 1;
        last_ = round;
        return rounds <= missed_max ? rounds : 1;
    }

private:
    /// If a client misses more rounds than this, we assume that other programs caused them, and do not catch up.
    static constexpr std::uint64_t missed_max = 20;

    std::optional<Round> last_;
};

}  // namespace anel::command
