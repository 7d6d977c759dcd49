// Decompresses gzip and zstd data.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace anel::command {

class Decompressor {
public:
    /// Detects the format from the file's first bytes. `file` must stay open for the lifetime of the result.
    /// Returns null for an uncompressed file. Fails with `unsupported` for other formats, such as xz, or `io_failed`.
    [[nodiscard]] static Result<std::unique_ptr<Decompressor>> open(int file, const std::string& name);
    /// Like open(), but treats a pipe, or a file with a nonzero offset, as uncompressed.
    /// Fails with `bad_configuration` for an unsupported format, or with `io_failed`.
    [[nodiscard]] static Result<std::unique_ptr<Decompressor>> of_input(int file, const std::string& name);
    Decompressor(const Decompressor&) = delete;
    Decompressor& operator=(const Decompressor&) = delete;
    virtual ~Decompressor() = default;

    /// Fills `text` and returns the number of bytes written. A short count means that the current end of the file was
    /// reached. Fails with `malformed` if the archive is corrupt, or with `io_failed`.
    [[nodiscard]] Result<std::size_t> read(std::span<char> text);
    /// Returns whether the data read so far forms a complete archive.
    [[nodiscard]] bool is_complete() const { return is_complete_; }

protected:
    Decompressor() = default;

    /// Decompresses from `input` into `text`, and advances both spans.
    /// @return whether a gzip member or a zstd frame has ended, or an error message
    [[nodiscard]] virtual tl::expected<bool, std::string> step(std::span<char>& input, std::span<char>& text) = 0;

private:
    int file_ = -1;
    std::string name_;
    std::uint64_t offset_ = 0;  ///< the file offset of the next read
    std::vector<char> buffer_;
    std::span<char> input_;       ///< the unconsumed part of `buffer_`
    bool has_more_text_ = false;  ///< the library may still have buffered output
    bool is_complete_ = false;
};

/// Returns the error for a compressed input that ends prematurely.
[[nodiscard]] tl::unexpected<Error> truncated_archive(const std::string& name);

enum class Compression { gzip, zstd };

/// Decompresses data in memory. Fails with `malformed` if the data is corrupt or truncated, or with `too_large` if the
/// output exceeds `bytes_max`.
[[nodiscard]] Result<std::string> decompress(Compression compression, std::span<char> input, std::size_t bytes_max);

}  // namespace anel::command
