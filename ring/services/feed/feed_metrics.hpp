// The feed's metrics. The feed's thread updates them, and other threads read them. Each is a separate atomic, so they do
// not form a consistent snapshot.
#pragma once

#include <atomic>
#include <cstdint>

namespace anel {

struct FeedMetrics {
    using Metric = std::atomic<std::uint64_t>;
    Metric connections{0};  ///< open reader connections
    Metric waiting{0};      ///< requests currently waiting for messages
    Metric round{0};        ///< the last round that is available to readers
    Metric answers{0};      ///< answers that contained messages
    Metric bytes{0};        ///< bytes of output in those answers
    Metric refused{0};      ///< requests that were refused for any reason
    Metric malformed{0};    ///< messages that are not requests: too many frames, or an envelope without an end
    Metric dropped{0};      ///< answers whose reader was gone or did not read
};

}  // namespace anel
