// Reads a file or a stream in order, and unpacks it if it is compressed with gzip or zstd.
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/files/io/file.hpp"
#include "common/text/encoding.hpp"
#include "programs/anel/send/decompressor.hpp"

namespace anel::command {

/// All functions can fail with `io_failed`. The descriptor must stay open for the lifetime of the object.
class UnpackedInput {
public:
    /// Returns a reader for a regular file that is compressed, or null for any other. It reads from offset 0, without
    /// moving the descriptor's offset, and goes on if the file grows.
    /// Also fails with `unsupported` for another compression format, such as xz.
    static Result<std::unique_ptr<UnpackedInput>> of_archive(const File& file, const std::string& name);
    /// Returns a reader for the input of `anel send`, from the file's current offset.
    /// Also fails with `bad_configuration` where of_archive() fails with `unsupported`.
    /// @param is_text  also look for compression in a stream. Otherwise, its bytes are arbitrary
    static Result<std::unique_ptr<UnpackedInput>> of_input(const File& file, const std::string& name, bool is_text);

    /// Fills `text` with all that is available, and returns the number of bytes. Also fails with `malformed` if an
    /// archive is corrupt.
    /// @param wait  how long to wait if a stream has nothing
    Result<std::size_t> read(std::span<char> text, std::chrono::milliseconds wait = {});
    /// Whether the last read() reached the end of the stream, or the current end of the file.
    [[nodiscard]] bool at_end() const { return at_end_; }
    [[nodiscard]] bool is_archive() const { return codec_ != nullptr; }
    /// Whether the data read so far ends in the middle of an archive.
    [[nodiscard]] bool is_partial_archive() const { return codec_ && !codec_->is_complete(); }

private:
    UnpackedInput(const File& file, std::string name) : file_{file}, name_{std::move(name)} {}

    /// Reads once, and returns 0 if nothing has arrived.
    Result<std::size_t> read_raw(std::span<char> bytes, std::chrono::milliseconds wait);
    /// Reads the first bytes of a stream. Returns whether they are enough to tell if it is compressed.
    Result<bool> probe(std::chrono::milliseconds wait);

    File file_;
    std::string name_;
    std::optional<std::uint64_t> offset_;  ///< of the next read, if that does not use the descriptor's offset
    std::unique_ptr<Decompressor> codec_;
    std::vector<char> buffer_;
    std::span<char> input_;  ///< the unconsumed part of `buffer_`
    bool must_probe_ = false;
    bool has_ended_ = false;  ///< the last raw read found the end
    bool at_end_ = false;
};

/// Returns the error for a compressed input that ends prematurely.
[[nodiscard]] std::unexpected<Error> truncated_archive(const std::string& name);

// Reads the input of a plain `anel send` as text: unpacked, in UTF-8, and without a byte order mark.

class TextInput {
public:
    /// @param is_text  if false, the unpacked bytes are returned as they are
    TextInput(std::unique_ptr<UnpackedInput> input, std::string name, bool is_text)
        : input_{std::move(input)}, name_{std::move(name)}, has_begun_{!is_text} {}

    /// Returns what has arrived, which is valid until the next call. Fails like UnpackedInput::read(), with `malformed`
    /// if an archive or UTF-16 is cut off, or with `bad_configuration` if the input is not text.
    Result<std::string_view> read(std::chrono::milliseconds wait);
    /// Whether read() has returned everything.
    [[nodiscard]] bool at_end() const { return at_end_; }

private:
    std::unique_ptr<UnpackedInput> input_;
    std::string name_;
    std::vector<char> chunk_ = std::vector<char>(64 * 1024);
    std::size_t held_bytes_ = 0;  ///< the start of `chunk_`, which is too short to tell the format
    std::optional<Utf16Decoder> utf16_;
    std::string converted_;
    bool has_begun_;  ///< the format is known
    bool at_end_ = false;
};

}  // namespace anel::command
