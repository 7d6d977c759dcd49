// Bulk load on Anel: each client posts messages through the library as fast as its window allows.
#include <algorithm>
#include <atomic>
#include <iostream>
#include <mutex>
#include <print>
#include <stdexcept>
#include <thread>

#include "anel/client.hpp"
#include "tests/bench/load/load.hpp"

namespace anel::bench {
namespace {

/// Runs the clients until `wait` returns and all their messages are durable.
/// @return the longest time after the warm-up in which no client got an ack
template <class Wait>
Clock::duration post_until(const Load& load, Meter& meter, Wait wait) {
    std::mutex mutex;
    auto last_ack = Clock::now();
    Clock::duration longest{};
    std::atomic<bool> failed = false;
    const auto post = [&](const std::stop_token& stop, std::size_t number) {
        client::Options options{.nodes = load.addresses(),
                                .first_node = number % load.ports.size(),
                                .batch_messages = static_cast<std::uint32_t>(load.batch),
                                .window_messages = load.window,
                                .stay = load.stay};
        options.on_settled = [&](const client::Settled& range) {
            if (!std::holds_alternative<client::Durable>(range.outcome)) failed = true;
            meter.acked(number, range.last.value - range.first.value + 1);
            const std::lock_guard lock{mutex};
            const auto now = Clock::now();
            if (meter.is_warm()) longest = std::max(longest, now - last_ack);
            last_ack = now;
        };
        auto sender = client::Client::open(std::move(options)).value();
        const auto payload = load.payload();
        for (Timestamp time = 1; !stop.stop_requested() && !failed; ++time) {
            if (!sender.post(payload, time)) failed = true;
        }
        if (!sender.flush(std::chrono::minutes{2})) failed = true;
    };
    std::vector<std::jthread> threads;
    for (std::size_t number = 0; number < load.clients; ++number) threads.emplace_back(post, number);
    wait();
    for (auto& thread : threads) thread.request_stop();
    threads.clear();
    if (failed) throw std::runtime_error{"a message did not become durable"};
    return longest;
}

}  // namespace

void run_bulk(const Load& load) {
    Meter meter{load};
    post_until(load, meter, [&] {
        while (!meter.over()) std::this_thread::sleep_for(std::chrono::milliseconds{50});
    });
    meter.report();
}

void run_pause(const Load& load) {
    Meter meter{load};
    const std::chrono::duration<double, std::milli> longest = post_until(load, meter, [] { std::cin.get(); });
    std::print("{{\"pause_ms\": {}}}\n", longest.count());
}

}  // namespace anel::bench
