// Reports the free space on a folder's disk.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>
#include "common/files/io/folder.hpp"

namespace anel {

/// Sizes are in bytes. A file system that does not report them is treated as unlimited.
struct DiskSpace {
    std::uint64_t size = 0;
    std::uint64_t available = std::numeric_limits<std::int64_t>::max();  ///< available to non-root users

    /// The threshold for the low-space warning: 10% of the disk, up to 1 GiB.
    [[nodiscard]] std::uint64_t reserve() const { return std::min(size / 10, std::uint64_t{1} << 30U); }
    /// What a temporary copy of this size must leave free for the ring.
    [[nodiscard]] std::uint64_t left_to_ring(std::uint64_t copy_bytes) const { return std::min(copy_bytes, reserve()); }
    [[nodiscard]] bool is_low() const { return available < reserve(); }
    /// Whether there is enough free space to let the output exceed its limit until pending files are compressed.
    [[nodiscard]] bool has_headroom() const { return available >= 3 * reserve(); }
};

[[nodiscard]] inline DiskSpace disk_space_at(const Folder& folder) {
    const auto volume = folder.volume().value_or(VolumeStatus{});
    return volume.bytes == 0 ? DiskSpace{} : DiskSpace{volume.bytes, volume.free_bytes};
}

}  // namespace anel
