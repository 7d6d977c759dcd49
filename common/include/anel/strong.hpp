// Numbers that mean something have a type of their own. For example, an epoch cannot be compared with a sequence by
// mistake.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>

namespace anel {

/// A 64-bit number with one meaning. It converts to and from other numbers only explicitly, by `value`.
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
