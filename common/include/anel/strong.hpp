// Strongly typed integers, which prevent mistakes such as comparing an epoch with a sequence number.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>

namespace anel {

/// A 64-bit integer without implicit conversions. Use `value` to access the raw number.
template <class Tag>
struct Strong {
    std::uint64_t value = 0;
    friend constexpr auto operator<=>(Strong, Strong) = default;
    [[nodiscard]] constexpr Strong next() const { return {value + 1}; }
};

}  // namespace anel

template <class Tag>
struct std::hash<anel::Strong<Tag>> {
    std::size_t operator()(anel::Strong<Tag> number) const noexcept { return std::hash<std::uint64_t>{}(number.value); }
};
