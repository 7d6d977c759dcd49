// Defines when a disk is considered slow, so that all components use the same threshold.
#pragma once

#include <chrono>

namespace anel {

/// A sync that takes at least this long counts as slow.
inline constexpr std::chrono::milliseconds slow_sync_threshold{100};

}  // namespace anel
