// Random numbers for ids and names that must differ from those of every other process. The core must not use them.
#pragma once

#include <cstdint>
#include <random>

namespace anel {

/// 64 random bits from the system. Never 0, which means "none" for ids.
[[nodiscard]] inline std::uint64_t random_number() {
    std::random_device device;
    return std::uniform_int_distribution<std::uint64_t>{1}(device);
}

}  // namespace anel
