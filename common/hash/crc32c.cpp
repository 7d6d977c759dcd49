#include "common/hash/crc32c.hpp"

#include <isa-l/crc.h>

#include <algorithm>

namespace anel {

std::uint32_t crc32c(BytesView bytes, std::uint32_t before) {
    // ISA-L takes the length as an int, and leaves the inversions to its caller. It does not modify the buffer.
    constexpr std::size_t chunk_bytes_max = 1U << 30U;
    std::uint32_t value = ~before;
    while (!bytes.empty()) {
        const auto size = std::min(bytes.size(), chunk_bytes_max);
        auto* data = reinterpret_cast<unsigned char*>(const_cast<std::byte*>(bytes.data()));
        value = crc32_iscsi(data, static_cast<int>(size), value);
        bytes = bytes.subspan(size);
    }
    return ~value;
}

}  // namespace anel
