// How tests wait for what must happen: long enough for any busy machine, but not for ever.
#pragma once

#include <boost/test/unit_test.hpp>
#include <chrono>
#include <future>
#include <source_location>
#include <thread>

namespace anel::testing {

/// The deadline of every wait. It is only there to end a hang, and says nothing about how quick anything should be.
inline constexpr std::chrono::seconds timeout{60};
/// The same for options of sockets.
inline constexpr int timeout_ms = static_cast<int>(std::chrono::milliseconds{timeout}.count());

/// Asks `condition` until it holds. Asserts nothing, so other threads than the test's may call it too.
/// @return false: the deadline has passed.
template <class Condition>
[[nodiscard]] bool comes_true(const Condition& condition) {
    const auto begun = std::chrono::steady_clock::now();
    while (true) {
        // The clock is read first, so a thread that stood still until after the deadline asks once more.
        const auto waited = std::chrono::steady_clock::now() - begun;
        if (condition()) return true;
        if (waited > timeout) return false;
        // Most waits are over at once, and some tests have thousands of them.
        if (waited < std::chrono::milliseconds{10}) std::this_thread::yield();
        else std::this_thread::sleep_for(std::chrono::microseconds{100});
    }
}

/// Fails the test, with the caller's file and line, unless `condition` comes true. Only for the test's own thread,
/// because the assertions of Boost.Test are not thread-safe.
template <class Condition>
void wait_until(const Condition& condition, std::source_location caller = std::source_location::current()) {
    if (comes_true(condition)) return;
    BOOST_FAIL(caller.file_name() << ":" << caller.line() << ": waited " << timeout.count() << " s in vain");
}

/// The value of a future. Fails the test as wait_until() does.
template <class Future>
auto awaited(Future&& future, std::source_location caller = std::source_location::current()) {
    wait_until([&] { return future.wait_for(std::chrono::seconds{1}) == std::future_status::ready; }, caller);
    return future.get();
}

}  // namespace anel::testing
