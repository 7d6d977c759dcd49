// Estimates how much of a connection's seemingly unread data was heartbeats.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace anel {

/// libzmq answers heartbeats itself, so the node never reads them. A client with a key sends 29 MB of them a day.
/// From outside they look like a message that comes very slowly and never ends. So this estimate only decides which
/// connection is cut first, and spares none.
class HeartbeatBytes {
public:
    static constexpr std::chrono::minutes period{1};

    /// Called once in each period. Slow growth counts as heartbeats. A silent connection earns no credit for later.
    void note(std::uint64_t waiting) { bytes_ = std::min(waiting, bytes_ + period_bytes_max); }
    [[nodiscard]] std::uint64_t rest_of(std::uint64_t waiting) const { return waiting - std::min(waiting, bytes_); }

private:
    static constexpr std::uint64_t period_bytes_max = 200'000;  ///< ten times what our clients send by default
    std::uint64_t bytes_ = 0;
};

}  // namespace anel
