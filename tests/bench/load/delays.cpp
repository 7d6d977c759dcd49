// The end of a reader's pipe. Each line is a message that begins with the time at which it was sent.
#include <iostream>
#include <string>

#include "tests/bench/load/load.hpp"

namespace anel::bench {

void run_delays(const Load& load) {
    Meter meter{load};
    for (std::string line; !meter.over() && std::getline(std::cin, line);) {
        meter.acked(0, 1);
        meter.took(0, Clock::now().time_since_epoch() - Clock::duration{std::stoll(line)});
    }
    meter.report();
}

}  // namespace anel::bench
