// What the feed counts. Its thread writes these numbers, and other threads read them for metrics. Each number is
// independent: two that are read together need not be from the same moment.
#pragma once

#include <atomic>
#include <cstdint>

namespace anel {

struct FeedMetrics {
    using Metric = std::atomic<std::uint64_t>;
    Metric connections{0};  ///< of readers, at present
    Metric waiting{0};      ///< requests that wait for output, at present
    Metric round{0};        ///< the last round that readers may have
    Metric answers{0};      ///< answers that had output
    Metric bytes{0};        ///< of output in those answers
    Metric refused{0};      ///< requests that were refused for any reason
    Metric malformed{0};    ///< messages that are not requests: too many frames, or an envelope without an end
    Metric dropped{0};      ///< answers whose reader was gone or did not read
};

}  // namespace anel
