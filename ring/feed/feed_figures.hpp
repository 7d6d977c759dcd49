// What the feed counts. Its thread writes these numbers, and other threads read them for metrics. Each number is
// independent: two that are read together need not be from the same moment.
#pragma once

#include <atomic>
#include <cstdint>

namespace anel {

struct FeedFigures {
    using Figure = std::atomic<std::uint64_t>;
    Figure connections{0};  ///< of readers, at present
    Figure waiting{0};      ///< requests that wait for output, at present
    Figure round{0};        ///< the last round that readers may have
    Figure answers{0};      ///< answers that had output
    Figure bytes{0};        ///< of output in those answers
    Figure refused{0};      ///< requests that were refused for any reason
    Figure malformed{0};    ///< messages that are not requests: too many frames, or an envelope without an end
    Figure dropped{0};      ///< answers whose reader was gone or did not read
};

}  // namespace anel
