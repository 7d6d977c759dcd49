#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>
#include <print>
#include <thread>

#include "tests/bench/load/load.hpp"

namespace anel::bench {
namespace {

Clock::duration in_seconds(double seconds) {
    return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
}

std::int64_t at_share(const std::vector<std::int64_t>& sorted, double share) {
    return sorted[static_cast<std::size_t>(share * static_cast<double>(sorted.size() - 1))];
}

nlohmann::json count_of(std::uint64_t messages, double seconds) {
    return {{"messages", messages},
            {"seconds", seconds},
            {"messages_per_second", std::llround(static_cast<double>(messages) / seconds)}};
}

}  // namespace

std::string Load::payload() const {
    thread_local std::size_t taken = 0;
    if (!events.empty()) return events[taken++ % events.size()];
    auto text = rate == 0 ? "" : std::to_string(Clock::now().time_since_epoch().count());
    text.resize(size, 'x');
    return text;
}

Meter::Meter(const Load& load)
    : seconds_{load.seconds},
      interval_{load.rate == 0 ? Clock::duration{} : in_seconds(1.0 / load.rate)},
      poisson_{load.poisson},
      begin_{Clock::now() + in_seconds(load.warm_up)},
      end_{begin_ + in_seconds(load.seconds)},
      counts_(load.clients) {}

void Meter::pace() {
    if (interval_.count() == 0) return;
    const double intervals = poisson_ ? std::exponential_distribution{}(random_) : 1;
    std::this_thread::sleep_until(due_ += std::chrono::duration_cast<Clock::duration>(intervals * interval_));
}

void Meter::acked(std::size_t client, std::size_t messages) {
    const auto now = Clock::now();
    if (now >= begin_ && now < end_) counts_[client].messages += messages;
}

void Meter::took(std::size_t client, Clock::duration latency) {
    if (Clock::now() < begin_) return;
    counts_[client].latencies_us.push_back(std::chrono::duration_cast<std::chrono::microseconds>(latency).count());
}

std::uint64_t Meter::messages() const {
    std::uint64_t sum = 0;
    for (const auto& count : counts_) sum += count.messages;
    return sum;
}

void Meter::report() const {
    std::vector<std::int64_t> latencies;
    for (const auto& count : counts_) {
        latencies.insert(latencies.end(), count.latencies_us.begin(), count.latencies_us.end());
    }
    auto result = count_of(messages(), seconds_);
    std::sort(latencies.begin(), latencies.end());
    if (!latencies.empty()) {
        result["latency"] = {{"count", latencies.size()},
                             {"p50_us", at_share(latencies, 0.5)},
                             {"p99_us", at_share(latencies, 0.99)},
                             {"max_us", latencies.back()}};
    }
    if (poisson_) result["latencies_us"] = latencies;
    std::print("{}\n", result.dump());
}

void report_count(std::uint64_t messages, double seconds) { std::print("{}\n", count_of(messages, seconds).dump()); }

}  // namespace anel::bench
