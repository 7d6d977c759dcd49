// Finds the first byte of some kind in a text, sixteen bytes at a time.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <string_view>

namespace anel {

/// Returns the offset of the first byte that `is_wanted` accepts, or the size of the text.
/// @param is_wanted  is called with one unsigned byte or a vector of them, so it must use `|` instead of `||`
[[nodiscard]] inline std::size_t length_before(std::string_view text, auto is_wanted) {
    using Vector = std::uint8_t __attribute__((vector_size(16)));  // GCC and Clang support this on every processor
    std::size_t length = 0;
    for (; length + sizeof(Vector) <= text.size(); length += sizeof(Vector)) {
        Vector bytes;
        std::memcpy(&bytes, text.data() + length, sizeof bytes);
        const auto [low, high] = std::bit_cast<std::array<std::uint64_t, 2>>(is_wanted(bytes));
        if ((low | high) == 0) continue;
        if constexpr (std::endian::native != std::endian::little) break;
        return length + static_cast<std::size_t>(low != 0 ? std::countr_zero(low) : 64 + std::countr_zero(high)) / 8;
    }
    while (length < text.size() && !is_wanted(static_cast<std::uint8_t>(text[length]))) ++length;
    return length;
}

}  // namespace anel
