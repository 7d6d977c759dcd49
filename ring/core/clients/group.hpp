// Counts what each client has, in a table that cannot grow and needs no cleaning (stochastic fairness queueing,
// McKenney, 1990). Clients whose names fall into the same group have one share together; that is one pair in 256.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace anel {

using Group = std::uint8_t;
template <class Count>
using PerGroup = std::array<Count, 256>;

[[nodiscard]] inline Group group_of(std::string_view name) {
    return static_cast<Group>(std::hash<std::string_view>{}(name));
}

}  // namespace anel
