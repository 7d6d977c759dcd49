// Random numbers for ids and names that must be unique across processes. Do not use them in ring/core, which must stay
// deterministic.
#pragma once

#include <cstdint>
#include <random>

namespace anel {

/// Returns 64 random bits from the system. The result is never 0, which is reserved for "no id".
[[nodiscard]] inline std::uint64_t random_number() {
    std::random_device device;
    return std::uniform_int_distribution<std::uint64_t>{1}(device);
}

}  // namespace anel
