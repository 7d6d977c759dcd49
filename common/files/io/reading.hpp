// Reads from any source of bytes, whether it is one file, an archive or the whole output.
//
// All functions can fail only with the errors of their callbacks.
#pragma once

#include <cstdint>
#include <functional>
#include <span>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/files/io/byte_range.hpp"

namespace anel {

/// A function like File::read().
using ReadAt = std::function<Result<std::size_t>(std::span<std::byte>, std::uint64_t)>;

/// Buffers a file for a caller that makes many small reads.
class ReadAhead {
public:
    /// Returns up to `bytes` bytes at `offset`. The view is valid until the next call.
    Result<BytesView> get(const ReadAt& read, std::uint64_t offset, std::uint64_t bytes);
    /// Drops the buffer, because the file may have changed.
    void forget() { filled_ = 0; }

private:
    Bytes buffer_;
    std::uint64_t begin_ = 0;
    std::size_t filled_ = 0;
};

/// Passes a range to `visit` in chunks of up to 1 MiB, each with its offset. Stops early if `read` returns no bytes.
Result<void> for_each_chunk(const ReadAt& read, const ByteRange& range,
                            const std::function<Result<void>(Bytes&, std::uint64_t)>& visit);

}  // namespace anel
