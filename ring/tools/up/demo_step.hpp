// How the clients of the demonstration keep in step, so that each round has one message of each, all with one number.
#pragma once

#include <chrono>
#include <optional>
#include <random>

#include "anel/ids.hpp"

namespace anel::command {

/// All clients are acked at the same moment, and each sends its next message within half an interval of the others.
/// The ring lingers for longer than that after the first of them. So one round takes them all, about one interval after
/// the last round.
///
/// A client may miss a round all the same, for example when its node is killed. Say that round 7 has message 4 of the
/// others, and its own message 4 is only in round 8. Then it sends 5 and 6 for round 9, and is in step again.
class DemoStep {
public:
    using Time = std::chrono::microseconds;

    /// @param before  the last round before the first messages; none: the clients could not agree on one
    explicit DemoStep(std::optional<Round> before) : last_{before} {}

    /// What the ring's `linger` has to be.
    [[nodiscard]] static Time linger(Time interval) { return interval * 8 / 10; }
    /// The time from an ack to the next message. It is never 0, so that the token has come to rest by then.
    [[nodiscard]] static Time pause(Time interval, std::mt19937_64& random) {
        return interval / 10 + Time{std::uniform_int_distribution<Time::rep>{0, interval.count() / 2}(random)};
    }

    /// The last message is acked. @return how many to send next
    [[nodiscard]] std::uint64_t acked(Round round) {
        const auto rounds = last_ && round > *last_ ? round.value - last_->value : 1;
        last_ = round;
        return rounds <= missed_max ? rounds : 1;
    }

private:
    static constexpr std::uint64_t missed_max = 20;  ///< more rounds than these are the work of other programs

    std::optional<Round> last_;
};

}  // namespace anel::command
