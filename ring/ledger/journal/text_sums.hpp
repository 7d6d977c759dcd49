// The checksums of text whose journal is gone. The index has one for each round, and the newest checkpoint has one for
// each gap: text that belongs to no round, such as filler or what `anel repair --adopt` has accepted.
#pragma once

#include "ring/ledger/journal/round_index.hpp"
#include "ring/os/byte_range.hpp"

namespace anel {

/// It has the same layout in a checkpoint as in memory.
struct TextSum {
    ByteRange bytes;
    std::uint32_t crc = 0;
    std::uint32_t unused = 0;
    friend bool operator==(const TextSum&, const TextSum&) = default;
};

/// CRC32C of these bytes; none: some of them cannot be read.
[[nodiscard]] Result<std::optional<std::uint32_t>> crc_of_text(ReadAhead& ahead, const ReadAt& read, ByteRange bytes);

/// The text of one round, or a gap.
struct TextPart {
    ByteRange bytes;
    std::optional<std::uint32_t> crc;   ///< none: the ledger has no checksum of it
    std::optional<IndexEntry> entry{};  ///< none: it is a gap
};

/// Where a walk through a file of the output ends.
struct TextEnd {
    Round round;
    Sequence sequence;
    std::uint64_t offset = 0;
};

/// Where the file before this one ends.
[[nodiscard]] inline TextEnd end_before(const OutputFile& next) {
    return {{next.base_round}, next.base_sequence, next.base};
}

struct IndexVisitor {
    /// Gets each byte of the file once, in order.
    std::function<Result<void>(const TextPart&)> part;
    /// Gets each round whose entry is missing, damaged or out of order. Its text comes later, as a gap.
    std::function<Result<void>(Round)> bad_entry;
};

/// Goes through a file of the output by its index. It reads no text.
/// @param gaps  of a checkpoint, in ascending order
[[nodiscard]] Result<void> walk_index(IndexReader& index, const OutputFile& file, const TextEnd& end,
                                      std::span<const TextSum> gaps, const IndexVisitor& visitor);

}  // namespace anel
