// Tells a mount point by its status.
#pragma once

#include <sys/stat.h>

#include <cstdint>

namespace anel {

/// Always false on kernels before Linux 5.8.
[[nodiscard]] inline bool is_mount_root(const struct statx& status) {
    // STATX_ATTR_MOUNT_ROOT, which the kernel headers of conda-forge's toolchain for older systems lack.
    constexpr std::uint64_t mount_root = 0x2000;
    return (status.stx_attributes & mount_root) != 0;
}

}  // namespace anel
