// Time types. The core never reads a clock; the current time is always passed in.
#pragma once

#include <chrono>
#include <cstdint>

namespace anel {

struct MonotonicTime {};
using Duration = std::chrono::microseconds;
/// A time on the monotonic clock of one process, in microseconds. It cannot be compared with a time from another
/// process.
using Instant = std::chrono::time_point<MonotonicTime, Duration>;

/// The current time on both clocks. Use the monotonic clock to measure intervals.
struct Moment {
    Instant steady;
    std::int64_t wall_us = 0;  ///< microseconds since 1970 according to the system clock, which may be wrong
};

}  // namespace anel
