// A range of bytes in the output.
#pragma once

#include <cstdint>

namespace anel {

struct ByteRange {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    friend bool operator==(const ByteRange&, const ByteRange&) = default;
};

}  // namespace anel
