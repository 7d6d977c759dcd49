// How fast a sender may push at this node.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>

#include "common/instant.hpp"
#include "ring/core/clients/sender.hpp"

namespace anel {

/// A leaky bucket for each sender, stored as the time when it will be empty (the generic cell rate algorithm, ITU-T
/// I.371). A batch of any size is taken while the bucket holds less than a second's worth.
///
/// For example, alice may push 100,000 bytes a second, and pushes three batches of 60,000 at once. The first two are
/// taken. Then her bucket needs 1.2 s to get empty, and the third is told to wait that long.
class Rates {
public:
    /// Counts the bytes if they may be taken now. @return zero, or how long the client has to wait.
    /// @param rate  bytes a second; 0: no limit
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
        std::chrono::time_point<MonotonicTime, std::chrono::nanoseconds>;  ///< a message may cost less than 1 us
    std::map<Sender, std::map<std::uint64_t, Fine>> empty_at_;  ///< a key whose rate was changed has a new bucket
};

}  // namespace anel
