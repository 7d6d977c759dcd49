// A range of bytes in the output.
#pragma once

#include <cstdint>
#include <vector>

namespace anel {

struct ByteRange {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    friend bool operator==(const ByteRange&, const ByteRange&) = default;
};

/// Appends a range to ascending ranges, and merges it with the last one if they touch.
inline void extend_ranges(std::vector<ByteRange>& ranges, const ByteRange& range) {
    if (!ranges.empty() && ranges.back().end == range.begin) ranges.back().end = range.end;
    else if (range.begin < range.end) ranges.push_back(range);
}

}  // namespace anel
