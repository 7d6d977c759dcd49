// Per-sender rate limiting.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "common/base/instant.hpp"
#include "ring/core/clients/sender.hpp"

namespace anel {

/// A leaky bucket for each sender, stored as the time when it will be empty (the generic cell rate algorithm, ITU-T
/// I.371). A batch of any size is accepted while the bucket holds less than one second's worth of bytes.
///
/// For example, alice is limited to 100,000 bytes per second, and pushes three 60,000-byte batches at once. The first
/// two are accepted. Her bucket then needs 1.2 s to drain, so she is told to retry the third after that time.
class Rates {
public:
    /// Charges `bytes` to the sender and returns zero, or returns the time to wait if the sender is over its limit.
    /// @param rate  bytes per second, or 0 for unlimited
    [[nodiscard]] std::chrono::milliseconds take(const Sender& sender, std::uint64_t rate, std::size_t bytes,
                                                 Instant now) {
        if (rate == 0) return {};
        auto& empty_at = empty_at_[sender][rate];
        if (empty_at >= now + std::chrono::seconds{1})
            return std::chrono::ceil<std::chrono::milliseconds>(empty_at - now);
        empty_at = std::max<Fine>(empty_at, now) + std::chrono::nanoseconds{bytes * 1'000'000'000 / rate};
        return {};
    }

private:
    using Fine =
        /// Uses nanoseconds, because a small message may drain in less than 1 us.
        std::chrono::time_point<MonotonicTime, std::chrono::nanoseconds>;
    std::map<Sender, std::map<std::uint64_t, Fine>> empty_at_;  ///< changing a key's rate starts a new bucket
};

}  // namespace anel
