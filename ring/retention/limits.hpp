// How much of the output is retained (docs/RETENTION.md).
#pragma once

#include <cstdint>

namespace anel {

inline constexpr std::uint64_t seconds_of_day = 86'400;

/// A file is removed when either limit is exceeded. 0: no limit.
struct RetentionLimits {
    std::uint64_t bytes = 0;  ///< of all files of the output, as they are on the disk, with their index
    std::uint64_t days = 0;
    [[nodiscard]] bool any() const { return bytes != 0 || days != 0; }
};

/// Whether rotated files become archives.
enum class Compress { off, zstd };

}  // namespace anel
