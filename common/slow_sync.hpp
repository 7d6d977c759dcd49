// The threshold for a slow disk, shared by the core's timeouts, the sync thread and the code that times file calls.
#pragma once

#include <chrono>

namespace anel {

/// A sync that takes at least this long counts as slow.
inline constexpr std::chrono::milliseconds slow_sync_threshold{100};

}  // namespace anel
