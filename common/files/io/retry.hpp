// Repeats a read that a running ring has disturbed.
#pragma once

#include <string>
#include <utility>

#include "common/base/result.hpp"

namespace anel {

/// Says that an attempt has lost a race with another process.
[[nodiscard]] inline std::unexpected<Error> try_again(std::string cause) {
    return failure(ErrorCode::try_again, std::move(cause));
}

/// Calls `attempt` until it returns anything but `try_again`. After 100 attempts, returns what `give_up` makes of the
/// last error.
template <class Attempt, class GiveUp>
[[nodiscard]] auto retry_on_race(const Attempt& attempt, const GiveUp& give_up) -> decltype(attempt()) {
    constexpr int attempts_max = 100;
    for (int attempts = 1;; ++attempts) {
        auto result = attempt();
        if (result || result.error().code != ErrorCode::try_again) return result;
        if (attempts == attempts_max) return give_up(std::move(result.error()));
    }
}

/// Gives up with `io_failed`.
template <class Attempt>
[[nodiscard]] auto retry_on_race(const Attempt& attempt) -> decltype(attempt()) {
    return retry_on_race(attempt, [](const Error& last) {
        return failure(ErrorCode::io_failed, last.cause + ", again and again", "try again");
    });
}

}  // namespace anel
