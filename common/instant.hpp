// Time is an argument: the core is told what time it is, and never asks.
#pragma once

#include <chrono>
#include <cstdint>

namespace anel {

struct MonotonicTime {};
using Duration = std::chrono::microseconds;
/// A time on the monotonic clock of one process, in microseconds. It cannot be compared with a time from another
/// process.
using Instant = std::chrono::time_point<MonotonicTime, Duration>;

/// What time it is. Monotonic time is for intervals, wall time for people.
struct Moment {
    Instant steady;
    std::int64_t wall_us = 0;  ///< microseconds since 1970, by the clock of this machine, which may be wrong
};

}  // namespace anel
