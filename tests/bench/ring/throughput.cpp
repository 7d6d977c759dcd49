#include <fmt/format.h>

#include <cmath>

#include "tests/bench/ring/kinds.hpp"
#include "tests/bench/ring/load.hpp"

namespace anel::bench_ring {

using namespace std::chrono_literals;

bool throughput(Ring& ring, const Options& options, nlohmann::json& result) {
    Load load{ring, options, !options.insist};
    sleep_for(1s);  // the first second warms up and does not count
    const auto first = load.acked().messages();
    load.acked().watch_gaps();
    const auto begun = steady_clock::now();
    sleep_for(std::chrono::duration<double>(options.seconds));
    const std::chrono::duration<double> took = steady_clock::now() - begun;
    const auto messages = load.acked().messages() - first;
    const auto gap = std::chrono::duration_cast<std::chrono::milliseconds>(load.acked().longest_gap());
    const bool durable = load.finish();
    const double rate = static_cast<double>(messages) / took.count();
    result = {{"messages_per_second", std::llround(rate)},
              {"megabytes_per_second", rate * static_cast<double>(options.size) / 1e6},
              {"messages", messages},
              {"seconds", took.count()},
              {"longest_gap_ms", gap.count()},
              {"not_durable", load.acked().failed()}};
    if (options.rate > 0) result["latency"] = load.latencies_since(begun).summary();
    if (!durable) fmt::print(stderr, "bench_ring: some of what was pushed did not become durable within two minutes\n");
    if (messages == 0) fmt::print(stderr, "bench_ring: nothing was acked in {} s\n", options.seconds);
    return durable && messages > 0;
}

}  // namespace anel::bench_ring
