// Decompresses gzip and zstd data.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "common/base/result.hpp"

namespace anel::command {

enum class Compression { gzip, zstd };

/// Accepts several members or frames, and zeros after any of them, as a copy in whole blocks leaves them.
class Decompressor {
public:
    [[nodiscard]] static std::unique_ptr<Decompressor> make(Compression compression);
    Decompressor(const Decompressor&) = delete;
    Decompressor& operator=(const Decompressor&) = delete;
    virtual ~Decompressor() = default;

    /// Decompresses until `input` is used up or `text` is full, and advances both spans. Returns the library's message
    /// if the data is corrupt.
    std::expected<void, std::string> run(std::span<char>& input, std::span<char>& text);
    /// Returns whether the data so far forms a complete archive.
    [[nodiscard]] bool is_complete() const { return is_complete_; }

protected:
    Decompressor() = default;

    /// Calls the library once. Returns whether a gzip member or a zstd frame has ended.
    virtual std::expected<bool, std::string> step(std::span<char>& input, std::span<char>& text) = 0;

private:
    bool has_more_text_ = false;  ///< the library may still have buffered output
    bool is_complete_ = false;
};

/// Decompresses data in memory. Fails with `malformed` if the data is corrupt or truncated, or with `too_large` if the
/// output exceeds `bytes_max`.
Result<std::string> decompress(Compression compression, std::span<char> input, std::size_t bytes_max);

}  // namespace anel::command
