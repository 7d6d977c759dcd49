// Writes and reads the parts of records and checkpoints: little-endian numbers, structs of numbers, and short strings.
#pragma once

#include <cstdint>
#include <type_traits>
#include <vector>

#include "common/base/blob.hpp"

namespace anel {

/// Returns the raw bytes of a struct that has no padding.
template <class Plain>
[[nodiscard]] BytesView bytes_of(const Plain& plain) {
    static_assert(std::has_unique_object_representations_v<Plain>);
    return {reinterpret_cast<const std::byte*>(&plain), sizeof plain};
}

class ByteWriter {
public:
    explicit ByteWriter(Bytes& into) : into_{into} {}
    /// @param value  a number, or a struct of numbers without padding
    void number(const auto& value) { append(bytes_of(value)); }
    /// The text must not exceed 255 bytes.
    void short_text(std::string_view text) {
        number(static_cast<std::uint8_t>(text.size()));
        append(as_bytes(text));
    }
    void append(BytesView bytes) { into_.append_range(bytes); }

private:
    Bytes& into_;
};

/// Reads what ByteWriter wrote. After the first failure, all reads return 0 and `ok()` is false.
class ByteReader {
public:
    explicit ByteReader(BytesView bytes) : rest_{bytes} {}
    [[nodiscard]] bool ok() const { return ok_; }
    [[nodiscard]] bool done() const { return ok_ && rest_.empty(); }
    [[nodiscard]] std::size_t left() const { return rest_.size(); }
    template <class Number>
    Number number() {
        Number value{};
        const auto bytes = take(sizeof value);
        if (!bytes.empty()) std::memcpy(&value, bytes.data(), sizeof value);
        return value;
    }
    std::string_view short_text() { return as_text(take(number<std::uint8_t>())); }

private:
    /// The next `count` bytes; empty if fewer are left.
    BytesView take(std::size_t count) {
        if (rest_.size() < count) {
            ok_ = false;
            rest_ = {};
            return {};
        }
        const auto bytes = rest_.first(count);
        rest_ = rest_.subspan(count);
        return bytes;
    }
    BytesView rest_;
    bool ok_ = true;
};

// A range of bytes in the output.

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
