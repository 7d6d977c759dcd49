// A timeout that doubles when it turns out to be too short, and shrinks again while responses are fast.
//
// It never grows based on measured latency, so a long outage does not inflate it.
#pragma once

#include <algorithm>

#include "common/base/instant.hpp"

namespace anel::client {

class AdaptiveTimeout {
public:
    AdaptiveTimeout(Duration min, Duration max) : min_{min}, max_{max}, value_{min} {}

    [[nodiscard]] Duration get() const { return value_; }
    void grow() { value_ = std::min(2 * value_, max_); }
    /// Shrinks the timeout by a quarter if the response arrived in less than half the allowed time.
    void answered_in(Duration took) {
        if (took < value_ / 2) value_ = std::max(min_, value_ * 3 / 4);
    }

private:
    Duration min_;
    Duration max_;
    Duration value_;
};

}  // namespace anel::client
