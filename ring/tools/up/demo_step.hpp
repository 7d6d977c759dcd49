// Keeps the demo clients in lockstep, so that each round contains the same message number from every client.
#pragma once

#include <chrono>
#include <optional>
#include <random>
#include <utility>

#include "anel/ids.hpp"
#include "common/instant.hpp"

namespace anel::command {

/// All clients receive their acks together, and send their next messages within half an interval of each other. The
/// ring's `linger` setting makes it wait longer than that, so all of these messages go into the same round. The result
/// is about one round per interval.
///
/// A client can still miss a round, for example if its node is killed. Suppose that the other clients' message 4 is in
/// round 7, but this client's message 4 is in round 8. The client then catches up by sending both messages 5 and 6 in
/// round 9.
///
/// Other clients' hellos and byes get rounds too, which contain no messages and must not count as missed. They do not
/// wait for the linger, so the time tells them apart: if the last two acks together took less than three lingers, there
/// was no time for a third round with messages. One ack would not be enough, because the previous one may have been late.
class DemoStep {
public:
    using Time = std::chrono::microseconds;

    /// @param before  the ring's latest round when the clients started, or nullopt if they did not start together
    DemoStep(Time interval, std::optional<Round> before) : linger_{linger(interval)}, last_{before} {}

    /// Returns the `linger` setting that the ring needs.
    [[nodiscard]] static Time linger(Time interval) { return interval * 8 / 10; }
    /// Returns a random delay between receiving an ack and sending the next message. The delay is never 0, so that the
    /// ring has time to become idle.
    [[nodiscard]] static Time pause(Time interval, std::mt19937_64& random) {
        return interval / 10 + Time{std::uniform_int_distribution<Time::rep>{0, interval.count() / 2}(random)};
    }

    /// Call this when the last message is acked. Returns how many messages to send next.
    [[nodiscard]] std::uint64_t acked(Round round, Instant now) {
        const auto rounds = last_ && round > *last_ ? round.value - last_->value : 1;
        const bool is_on_time = previous_at_ && now - *previous_at_ < 3 * linger_;
        last_ = round;
        previous_at_ = std::exchange(last_at_, now);
        return is_on_time || rounds > missed_max ? 1 : rounds;
    }

private:
    /// If a client misses more rounds than this, we assume that other programs caused them, and do not catch up.
    static constexpr std::uint64_t missed_max = 20;

    Time linger_;
    std::optional<Round> last_;
    std::optional<Instant> last_at_;      ///< when the last ack arrived
    std::optional<Instant> previous_at_;  ///< when the ack before it arrived
};

}  // namespace anel::command
