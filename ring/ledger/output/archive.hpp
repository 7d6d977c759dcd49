// Reads and writes archives, which are rotated output files compressed with Zstandard.
//
// Archives use zstd's seekable format (contrib/seekable_format in the zstd sources): independent frames followed by a
// table of their sizes, which `zstdcat` skips. See docs/internals/disk-format.md for the layout. Other Zstandard files can
// also be read, but only sequentially.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/files/io/folder.hpp"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace anel {

/// The uncompressed size of a frame. Larger frames compress better but slow down random access, because reading one
/// message decompresses its whole frame.
inline constexpr std::size_t archive_frame_bytes = 256 * 1024;

struct FreeZstd {
    void operator()(ZSTD_CCtx_s* context) const;
    void operator()(ZSTD_DCtx_s* context) const;
};

/// Encodes an archive. The caller writes the returned bytes in order.
class ArchiveEncoder {
public:
    ArchiveEncoder();
    /// Compresses up to `archive_frame_bytes` of text into one frame. The result is valid until the next call. Fails
    /// with `io_failed` if memory runs out.
    Result<BytesView> frame(BytesView text);
    /// Returns the seek table, which must be written after the last frame.
    [[nodiscard]] Bytes table() const;

private:
    std::unique_ptr<ZSTD_CCtx_s, FreeZstd> context_;
    std::string frame_;
    std::vector<std::uint32_t> sizes_;  ///< the compressed and uncompressed size of each frame
};

/// Describes how an archive ends.
struct ArchiveEnd {
    /// The uncompressed size. Counting stops once it exceeds the expected size.
    std::uint64_t text_bytes = 0;
    bool is_clean = false;  ///< the file ends with a whole frame
    bool has_table = false;
};

/// Provides random access to an archive's text. The reader does not keep the archive open, so each call takes
/// the open file.
///
/// Each frame is decompressed only once, provided that read offsets never decrease.
/// All functions can fail with `io_failed`. A damaged archive is not an error.
class ArchiveReader {
public:
    /// Reads the seek table, ignoring it if it does not match the file. May fail with `io_failed`.
    /// @param text_bytes  the expected uncompressed size
    static Result<ArchiveReader> open(const File& handle, std::uint64_t text_bytes);

    /// Like File::read(), but also stops at a damaged frame. Later frames remain readable if there is a seek table.
    Result<std::size_t> read(const File& handle, std::span<std::byte> into, std::uint64_t offset);
    /// Checks how the archive ends. This decompresses the last frame, or the whole archive if there is no seek table.
    Result<ArchiveEnd> end(const File& handle);
    /// Whether the archive ends cleanly and has the expected uncompressed size.
    Result<bool> is_complete(const File& handle);
    [[nodiscard]] bool has_met_damage() const { return has_met_damage_; }

private:
    /// Where a frame begins.
    struct Start {
        std::uint64_t in_text = 0;
        std::uint64_t in_file = 0;
    };
    enum class Stream {
        open,     ///< more text may follow
        ended,    ///< the file ended at a frame boundary
        damaged,  ///< the remaining data is truncated or invalid
    };
    Result<void> read_table(const File& handle);
    [[nodiscard]] std::uint64_t position() const { return text_begin_ + text_.size(); }
    void restart(const Start& start);
    /// Decompresses until `text_` includes `offset`, discarding text before `keep`. Returns false if the archive ends
    /// or is damaged before `offset`.
    Result<bool> reach(const File& handle, std::uint64_t offset, std::uint64_t keep);
    /// Appends the rest of the current frame to `text_`, or just one chunk if the frame is large.
    Result<void> unpack_piece(const File& handle);

    std::uint64_t file_bytes_ = 0;
    std::uint64_t text_bytes_ = 0;
    std::vector<Start> starts_{Start{}};  ///< without a seek table, only the first frame is known
    bool has_table_ = false;
    bool has_met_damage_ = false;
    std::optional<ArchiveEnd> end_;

    std::unique_ptr<ZSTD_DCtx_s, FreeZstd> context_;
    Stream stream_ = Stream::open;
    std::uint64_t in_file_ = 0;  ///< the next byte to decompress
    std::string input_;
    std::string text_;
    std::uint64_t text_begin_ = 0;
};

}  // namespace anel
