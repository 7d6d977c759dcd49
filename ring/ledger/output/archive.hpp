// The bytes of an archive: a rotated file of the output, compressed with Zstandard.
//
// The ring writes zstd's seekable format (contrib/seekable_format in its sources): frames that do not depend on each
// other, and after them a table of their sizes, which `zstdcat` skips. docs/reference/DISK.md has the layout. Any other file of
// Zstandard can be read too, but only from its beginning.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ring/os/files.hpp"

struct ZSTD_CCtx_s;
struct ZSTD_DCtx_s;

namespace anel {

/// How much text a frame has. A reader unpacks this much to get one message; smaller frames compress worse.
inline constexpr std::size_t archive_frame_bytes = 256 * 1024;

struct FreeZstd {
    void operator()(ZSTD_CCtx_s* context) const;
    void operator()(ZSTD_DCtx_s* context) const;
};

/// Makes the bytes of an archive. The caller writes them, in the order in which it gets them.
class ArchiveEncoder {
public:
    ArchiveEncoder();
    /// The frame for at most `archive_frame_bytes` of text. Valid until the next call. `io_failed`: no memory.
    [[nodiscard]] Result<BytesView> frame(BytesView text);
    /// The seek table, which ends the archive.
    [[nodiscard]] Bytes table() const;

private:
    std::unique_ptr<ZSTD_CCtx_s, FreeZstd> context_;
    std::string frame_;
    std::vector<std::uint32_t> sizes_;  ///< of each frame, and of its text
};

/// What is found at the end of an archive.
struct ArchiveEnd {
    std::uint64_t text_bytes = 0;  ///< where its text ends. If there is more than the ring wrote, not all is counted
    bool is_clean = false;         ///< the file ends with a whole frame
    bool has_table = false;
};

/// Reads the text of one archive at any offset. It keeps no descriptor: each call gets one of the same file.
///
/// As long as no read begins before the one before it, each frame is unpacked only once.
class ArchiveReader {
public:
    /// Reads the seek table. One that does not fit the file is ignored. `io_failed`.
    /// @param text_bytes  how many the ring wrote to this file of the output
    [[nodiscard]] static Result<ArchiveReader> open(int fd, std::string name, std::uint64_t text_bytes);

    /// As read_at(). It also reads fewer bytes where a frame is damaged; with a seek table, later frames can be read.
    [[nodiscard]] Result<std::size_t> read(int fd, std::span<std::byte> into, std::uint64_t offset);
    /// Unpacks the last frame, or everything if there is no seek table.
    [[nodiscard]] Result<ArchiveEnd> end(int fd);
    /// Whether it ends cleanly, and where the ring's text does.
    [[nodiscard]] Result<bool> is_complete(int fd);
    [[nodiscard]] bool has_met_damage() const { return has_met_damage_; }

private:
    /// Where a frame begins.
    struct Start {
        std::uint64_t in_text = 0;
        std::uint64_t in_file = 0;
    };
    enum class Stream {
        open,     ///< more text may follow
        ended,    ///< the file has ended with a frame
        damaged,  ///< what follows is cut, or is not Zstandard
    };
    [[nodiscard]] Result<void> read_table(int fd);
    [[nodiscard]] std::uint64_t position() const { return text_begin_ + text_.size(); }
    void restart(const Start& start);
    /// Unpacks until `text_` has the byte `offset`, and drops the text before `keep`. False: it cannot be reached.
    [[nodiscard]] Result<bool> reach(int fd, std::uint64_t offset, std::uint64_t keep);
    /// Adds the rest of a frame to `text_`, or a piece of a large one.
    [[nodiscard]] Result<void> unpack_piece(int fd);

    std::string name_;
    std::uint64_t file_bytes_ = 0;
    std::uint64_t text_bytes_ = 0;
    std::vector<Start> starts_{Start{}};  ///< without a seek table, only the first is known
    bool has_table_ = false;
    bool has_met_damage_ = false;
    std::optional<ArchiveEnd> end_;

    std::unique_ptr<ZSTD_DCtx_s, FreeZstd> context_;
    Stream stream_ = Stream::open;
    std::uint64_t in_file_ = 0;  ///< the next byte to unpack
    std::string input_;
    std::string text_;
    std::uint64_t text_begin_ = 0;
};

}  // namespace anel
