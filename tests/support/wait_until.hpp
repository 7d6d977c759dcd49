// Waits for a condition, with a timeout that is long enough for a heavily loaded machine.
#pragma once

#include <boost/test/unit_test.hpp>
#include <chrono>
#include <future>
#include <source_location>
#include <thread>

namespace anel::testing {

/// The timeout for every wait. Its only purpose is to catch hangs, so it is not a performance requirement.
inline constexpr std::chrono::seconds timeout{60};
/// The same timeout in milliseconds, for socket options.
inline constexpr int timeout_ms = static_cast<int>(std::chrono::milliseconds{timeout}.count());

/// Polls `condition` until it is true. This function makes no assertions, so any thread may call it.
/// @return false if the wait timed out
template <class Condition>
[[nodiscard]] bool eventually(const Condition& condition) {
    const auto begun = std::chrono::steady_clock::now();
    while (true) {
        // Read the clock first, so that a thread that was stalled past the deadline checks the condition once more.
        const auto waited = std::chrono::steady_clock::now() - begun;
        if (condition()) return true;
        if (waited > timeout) return false;
        // Most waits end almost immediately, and some tests have thousands of them, so yield before sleeping.
        if (waited < std::chrono::milliseconds{10}) std::this_thread::yield();
        else std::this_thread::sleep_for(std::chrono::microseconds{100});
    }
}

/// Waits for `condition`, and fails the test with the caller's file and line on a timeout. Call this only from the
/// test's own thread, because Boost.Test assertions are not thread-safe.
template <class Condition>
void wait_until(const Condition& condition, std::source_location caller = std::source_location::current()) {
    if (eventually(condition)) return;
    BOOST_FAIL(caller.file_name() << ":" << caller.line() << ": timed out after " << timeout.count() << " s");
}

/// Waits for a future and returns its value. Fails the test on a timeout, like wait_until().
template <class Future>
auto await_value(Future&& future, std::source_location caller = std::source_location::current()) {
    wait_until([&] { return future.wait_for(std::chrono::seconds{1}) == std::future_status::ready; }, caller);
    return future.get();
}

}  // namespace anel::testing
