// Reads text that gzip or zstd has compressed.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/result.hpp"

namespace anel::command {

class Decompressor {
public:
    /// Goes by the first bytes of the file, not by its name. @param file  must stay open as long as the result lives
    /// @return null if the file is plain. `unsupported`: it is compressed in another way, such as xz.
    [[nodiscard]] static Result<std::unique_ptr<Decompressor>> open(int file, const std::string& name);
    /// The same for the input of `anel send`. A pipe, or a file that is not at its start, counts as plain.
    [[nodiscard]] static Result<std::unique_ptr<Decompressor>> of_input(int file, const std::string& name);
    Decompressor(const Decompressor&) = delete;
    Decompressor& operator=(const Decompressor&) = delete;
    virtual ~Decompressor() = default;

    /// @return how many bytes of `text` it has filled; fewer than all only at the present end of the file.
    /// `malformed`: the archive is damaged.
    [[nodiscard]] Result<std::size_t> read(std::span<char> text);
    /// Whether all that was read so far is a whole archive. False for one that is still being written.
    [[nodiscard]] bool is_complete() const { return is_complete_; }

protected:
    Decompressor() = default;

    /// Takes bytes from the front of `input`, and fills the front of `text`. Both spans shrink.
    /// @return whether a gzip member or a zstd frame has ended, or what is wrong with the input
    [[nodiscard]] virtual tl::expected<bool, std::string> step(std::span<char>& input, std::span<char>& text) = 0;

private:
    int file_ = -1;
    std::string name_;
    std::uint64_t offset_ = 0;  ///< in the file, after the bytes of `buffer_`
    std::vector<char> buffer_;
    std::span<char> input_;       ///< the part of `buffer_` that is left
    bool has_more_text_ = false;  ///< the library may hold text that did not fit
    bool is_complete_ = false;
};

/// The error for an input that ends before its compressed data does.
[[nodiscard]] tl::unexpected<Error> truncated_archive(const std::string& name);

enum class Compression { gzip, zstd };

/// Unpacks data in memory. `malformed`: it is damaged or cut off. `too_large`: it has more than `bytes_max`.
[[nodiscard]] Result<std::string> decompress(Compression compression, std::span<char> input, std::size_t bytes_max);

}  // namespace anel::command
