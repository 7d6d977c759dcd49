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
    Metric answers{0};      ///< responses that contained messages
    Metric bytes{0};        ///< total bytes of output sent to readers
    Metric refused{0};      ///< requests that were refused for any reason
    Metric malformed{0};    ///< invalid requests (too many frames, or no envelope delimiter)
    Metric dropped{0};      ///< responses dropped because the reader had disconnected
};

}  // namespace anel
