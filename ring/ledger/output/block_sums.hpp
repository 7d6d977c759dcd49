// `.anel/blocks`: a CRC32C of 4 bytes for each finished MiB of the output, so that text can still be audited after its
// journal was trimmed. The sums are made from the records of the journal, never from output.txt itself.
#pragma once

#include "ring/ledger/disk/byte_range.hpp"
#include "ring/ledger/disk/folder.hpp"

namespace anel {

inline constexpr std::uint64_t block_bytes = 1024 * 1024;

/// Computes checksums of text from some offset on, and keeps the sum of each completed MiB.
class BlockSums {
public:
    /// @param partial_crc  of the bytes from the start of the block that contains `offset`
    BlockSums(std::uint64_t offset, std::uint32_t partial_crc)
        : offset_{offset}, first_{offset / block_bytes}, partial_{partial_crc} {}

    [[nodiscard]] std::uint64_t offset() const { return offset_; }
    [[nodiscard]] std::uint32_t partial() const { return partial_; }
    /// Whether that many bytes end within the current MiB. Then their checksum is enough, and add() needs no text.
    [[nodiscard]] bool fits(std::uint64_t bytes) const { return offset_ % block_bytes + bytes <= block_bytes; }
    void add(std::uint32_t crc, std::uint64_t bytes);
    /// @return the checksum of the bytes
    std::uint32_t add(BytesView bytes);

    [[nodiscard]] std::uint64_t first_finished() const { return first_; }  ///< number of a block
    [[nodiscard]] const std::vector<std::uint32_t>& finished() const { return finished_; }

private:
    std::uint64_t offset_;
    std::uint64_t first_;
    std::uint32_t partial_;
    std::vector<std::uint32_t> finished_;
};

/// Writes the finished sums, each at its fixed offset, and makes them durable. Writing them again changes nothing.
/// `ledger_damaged` if the sums before them are gone.
[[nodiscard]] Result<void> write_block_sums(FileSystem& files, const Folders& folders, const BlockSums& sums);

/// The same without that check.
/// @param first  number of the block that the first sum belongs to
[[nodiscard]] Result<void> put_block_sums(FileSystem& files, const Folders& folders, std::uint64_t first,
                                          const std::vector<std::uint32_t>& sums);

/// Gives back the space of the sums up to the end of a file that is gone for good, as are all before it. The others keep
/// their offsets. A page of 4096 bytes has those of a GiB. If the file system cannot do that, they stay.
void drop_block_sums(FileSystem& files, const Folders& folders, const ByteRange& file);

/// The sums of blocks 0..count-1, as far as they are there.
[[nodiscard]] Result<std::vector<std::uint32_t>> read_block_sums(FileSystem& files, const Folders& folders,
                                                                 std::uint64_t count);
[[nodiscard]] Result<std::uint64_t> count_block_sums(FileSystem& files, const Folders& folders);

}  // namespace anel
