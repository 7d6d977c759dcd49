// Tells one boot of the machine from the next.
#pragma once

#include <array>
#include <cerrno>

#include "common/files/io/env.hpp"
#include "common/files/io/handle.hpp"

namespace anel {

/// The text of /proc/sys/kernel/random/boot_id, padded with zeros.
using BootId = std::array<char, 40>;

/// Fails with `io_failed`.
inline Result<BootId> this_boot() {
    const auto id = env().boot();
    if (!id) return io_failure("read /proc/sys/kernel/random/boot_id", errno);
    BootId boot{};
    id->copy(boot.data(), boot.size() - 1);
    return boot;
}

}  // namespace anel
