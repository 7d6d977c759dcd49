// Runs clients as separate processes or threads, and adds up their counts.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "tests/bench/load/load.hpp"

namespace anel::bench {

/// What a process leaves for the others, in memory that all of them share.
struct alignas(64) Shared {
    std::atomic<std::uint64_t> count{0};
    std::atomic<std::uint16_t> port{0};
};

/// Runs `work(number, all)` in so many processes and waits for them; they end with this one, or when one of them fails.
/// @return the sum of what they counted   @throws std::runtime_error when one of them fails
std::uint64_t run_processes(std::size_t processes, const std::function<void(std::size_t number, Shared* all)>& work);

/// Calls `send`, which waits for the ack, until the time is over.
void send_one_by_one(const Load& load, std::size_t number, Meter& meter,
                     const std::function<void(const std::string&)>& send);

/// Runs each client as a process, and reports. Latencies are reported only if there is one client.
void run_clients(const Load& load, const std::function<void(std::size_t number, Meter& meter)>& work);

/// Runs each client as a thread, and reports.
void run_client_threads(const Load& load, const std::function<void(std::size_t number, Meter& meter)>& work);

}  // namespace anel::bench
