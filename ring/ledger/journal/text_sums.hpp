// Checksums for verifying the output after its journal records have been deleted. The index stores a checksum for each
// round, and the newest checkpoint stores one for each gap. A gap is text that belongs to no round, such as padding or
// text accepted by `anel repair --adopt`.
#pragma once

#include "common/files/byte_range.hpp"
#include "ring/ledger/journal/round_index.hpp"

namespace anel {

/// The checksum of a range of the output. This struct is written to checkpoint files byte for byte.
struct TextSum {
    ByteRange bytes;
    std::uint32_t crc = 0;
    std::uint32_t unused = 0;
    friend bool operator==(const TextSum&, const TextSum&) = default;
};

/// Returns the CRC32C of the range, or nullopt if part of it cannot be read.
[[nodiscard]] Result<std::optional<std::uint32_t>> crc_of_text(ReadAhead& ahead, const ReadAt& read, ByteRange bytes);

/// The text of one round, or a gap.
struct TextPart {
    ByteRange bytes;
    std::optional<std::uint32_t> crc;   ///< unset if the ledger has no checksum for this part
    std::optional<IndexEntry> entry{};  ///< unset for a gap
};

/// The position at which a scan of an output file ends.
struct TextEnd {
    Round round;
    Sequence sequence;
    std::uint64_t offset = 0;
};

/// Returns the end of the file that precedes `next`.
[[nodiscard]] inline TextEnd end_before(const OutputFile& next) {
    return {{next.base_round}, next.base_sequence, next.base};
}

struct IndexVisitor {
    /// Called for each part in order. Every byte of the file belongs to exactly one part.
    std::function<Result<void>(const TextPart&)> part;
    /// Called for each round whose entry is missing, damaged or out of order. Its text is later reported as a gap.
    std::function<Result<void>(Round)> bad_entry;
};

/// Iterates over an output file using its index, without reading any text.
/// @param gaps  a checkpoint's gaps, in ascending order
[[nodiscard]] Result<void> walk_index(IndexReader& index, const OutputFile& file, const TextEnd& end,
                                      std::span<const TextSum> gaps, const IndexVisitor& visitor);

}  // namespace anel
