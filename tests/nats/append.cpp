// Measures NATS alone, without a ring. Used by speed.py.
//
//   nats_append nats://host:port,.../name BYTES SECONDS
//       One writer that names the position of each append, as a node does.
//   nats_append nats://host:port,.../name BYTES SECONDS clients COUNT
//       So many clients that each append one entry and wait for its ack.
//
// Each entry has the first BYTES of standard input. What they are matters: the servers compress large entries.
// Prints appends a second, MB/s and the median in microseconds.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <mutex>
#include <thread>

#include "ring/services/replicated/engine.hpp"

namespace {

using Clock = std::chrono::steady_clock;
using anel::ReplicatedLog;

std::unique_ptr<ReplicatedLog> open_log(const anel::EngineAddress& address) {
    auto engine = anel::open_engine(address, anel::LogStart{{1}, {}, 0}, anel::OutputFormat::classic);
    if (engine) return std::move(engine->log);
    fmt::print(stderr, "{}\n", engine.error().message());
    std::exit(1);
}

/// @return its position. An append without an answer is tried again, as a node does.
std::uint64_t append_anywhere(ReplicatedLog& log, const anel::Blob& entry) {
    while (true) {
        if (const auto position = log.append(entry)) return *position;
    }
}

/// Calls `append` until the time is over. @return how long each call took, in microseconds
template <class Append>
std::vector<double> time_appends(Clock::time_point until, Append append) {
    std::vector<double> took;
    while (Clock::now() < until) {
        const auto at = Clock::now();
        append();
        took.push_back(std::chrono::duration<double, std::micro>{Clock::now() - at}.count());
    }
    return took;
}

}  // namespace

int main(int argc, char** argv) {
    const auto address = argc == 4 || argc == 6 ? anel::parse_engine_address(argv[1]) : std::nullopt;
    if (!address) return 2;
    std::string text(std::stoul(argv[2]), '\0');
    if (!std::cin.read(text.data(), std::ssize(text))) return 2;
    const auto entry = anel::Blob::copy(text);
    const std::chrono::duration<double> time{std::stod(argv[3])};
    const bool clients = argc == 6;
    const std::size_t writers = clients ? std::stoul(argv[5]) : 1;

    std::vector<std::unique_ptr<ReplicatedLog>> logs;
    for (std::size_t count = 0; count < writers; ++count) logs.push_back(open_log(*address));
    const auto begin = Clock::now();
    const auto until = begin + std::chrono::duration_cast<Clock::duration>(time);
    std::vector<double> took;
    if (clients) {
        std::vector<std::thread> threads;
        std::mutex mutex;
        for (const auto& log : logs) {
            threads.emplace_back([&, one = log.get()] {
                const auto own = time_appends(until, [&] { append_anywhere(*one, entry); });
                const std::lock_guard lock{mutex};
                took.insert(took.end(), own.begin(), own.end());
            });
        }
        for (auto& thread : threads) thread.join();
    } else {
        auto position = append_anywhere(*logs.front(), entry);
        took = time_appends(until, [&] {
            logs.front()->begin_append(entry, position);
            if (logs.front()->finish_appends() == 1) ++position;
            else position = append_anywhere(*logs.front(), entry);
        });
    }
    const std::chrono::duration<double> all = Clock::now() - begin;
    const auto middle = took.begin() + static_cast<std::ptrdiff_t>(took.size() / 2);
    std::nth_element(took.begin(), middle, took.end());
    const auto rate = static_cast<double>(took.size()) / all.count();
    fmt::print("{{\"appends_per_second\": {:.0f}, \"megabytes_per_second\": {:.1f}, \"p50_us\": {:.0f}}}\n", rate,
               rate * static_cast<double>(entry.size()) / 1e6, *middle);
}
