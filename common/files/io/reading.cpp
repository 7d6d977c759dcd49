#include "common/files/io/reading.hpp"

#include <algorithm>

#include "common/base/try.hpp"

namespace anel {

Result<BytesView> ReadAhead::get(const ReadAt& read, std::uint64_t offset, std::uint64_t bytes) {
    if (offset < begin_ || offset + bytes > begin_ + filled_) {
        // Most scans stop after a few records, so start with small reads.
        const auto piece_bytes = std::clamp<std::uint64_t>(2 * buffer_.size(), 16 * 1024, 1024 * 1024);
        buffer_.resize(std::max(bytes, piece_bytes));
        begin_ = offset;
        filled_ = 0;
        filled_ = ANEL_TRY(read(buffer_, offset));
    }
    return BytesView{buffer_}.first(filled_).subspan(offset - begin_).first(std::min(bytes, begin_ + filled_ - offset));
}

Result<void> for_each_chunk(const ReadAt& read, const ByteRange& range,
                            const std::function<Result<void>(Bytes&, std::uint64_t)>& visit) {
    constexpr std::uint64_t chunk_bytes = 1024 * 1024;
    Bytes chunk;
    for (std::uint64_t at = range.begin; at < range.end; at += chunk.size()) {
        chunk.resize(std::min(chunk_bytes, range.end - at));
        chunk.resize(ANEL_TRY(read(chunk, at)));
        if (chunk.empty()) break;
        ANEL_TRY(visit(chunk, at));
    }
    return {};
}

}  // namespace anel
