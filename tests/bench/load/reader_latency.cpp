// Measures a reader's latency from its output. Each line on standard input starts with the time when it was sent.
#include <iostream>
#include <string>

#include "tests/bench/load/load.hpp"

namespace anel::bench {

void run_reader_latency(const Load& load) {
    Meter meter{load};
    for (std::string line; !meter.over() && std::getline(std::cin, line);) {
        meter.acked(0, 1);
        meter.took(0, Clock::now().time_since_epoch() - Clock::duration{std::stoll(line)});
    }
    meter.report();
}

}  // namespace anel::bench
