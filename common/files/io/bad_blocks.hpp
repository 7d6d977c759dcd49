// Lets a tool read a file in which some blocks answer with EIO, because of a bad sector or a file system's checksum.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <utility>

#include "common/base/result.hpp"
#include "common/files/io/bytes.hpp"
#include "common/files/io/file.hpp"

namespace anel {

/// While an instance exists, File::read() on this thread returns zeros for each unreadable block, and names the block on
/// standard error. Use it only where checksums judge what was read, and never in a node.
class BadBlocks {
public:
    static constexpr std::uint64_t block_bytes = 4096;

    BadBlocks();
    BadBlocks(const BadBlocks&) = delete;
    BadBlocks& operator=(const BadBlocks&) = delete;
    ~BadBlocks();

    /// Returns this thread's instance, or null.
    [[nodiscard]] static BadBlocks* current();
    /// Returns the paths of the files in which this thread has met a bad block since the last call.
    static std::set<std::string> take_files();

    /// Reads up to the end of the block that contains `offset`. Returns the number of bytes, or 0 at the end of the file.
    /// Fails with `io_failed`.
    Result<std::size_t> read_block(const File& file, std::span<std::byte> into, std::uint64_t offset);
    /// Whether the block that contains `offset` is unreadable.
    [[nodiscard]] bool is_bad(const File& file, std::uint64_t offset);
    /// Replaces the bad blocks that overlap this range with holes. The kernel has to read a block before it can change
    /// a part of it, so writes fail until then. Returns whether there were any. Fails with `io_failed`.
    Result<bool> clear(const File& file, const ByteRange& range);

private:
    BadBlocks* outer_;
    std::set<std::pair<std::string, std::uint64_t>> named_;  ///< the path and offset of each block that was reported
    std::set<std::string> files_;
};

}  // namespace anel
