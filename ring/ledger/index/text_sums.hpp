// Checksums for verifying the output after its journal records have been deleted. The index stores a checksum for each
// round, and the newest checkpoint stores one for each gap. A gap is text that belongs to no round, such as padding or
// text accepted by `anel repair --adopt`.
#pragma once

#include "common/files/io/bytes.hpp"
#include "ring/ledger/index/round_index.hpp"

namespace anel {

/// The checksum of a range of the output. This struct is written to checkpoint files byte for byte.
struct TextSum {
    ByteRange bytes;
    std::uint32_t crc = 0;
    std::uint32_t is_lost = 0;  ///< 1 if the text stands in for lost rounds, so that healing may replace it
    friend bool operator==(const TextSum&, const TextSum&) = default;
};

/// Whether healing may still replace any of the last `bytes` bytes before `end`.
[[nodiscard]] bool has_loss_before(std::span<const TextSum> gaps, std::uint64_t end, std::uint64_t bytes);

/// Returns the CRC32C of the range, or nullopt if part of it cannot be read.
/// Fails with the errors of `read`.
Result<std::optional<std::uint32_t>> crc_of_text(ReadAhead& ahead, const ReadAt& read, ByteRange bytes);

/// The text of one round, or a gap.
struct TextPart {
    ByteRange bytes;
    std::optional<std::uint32_t> crc;   ///< unset if the ledger has no checksum for this part
    std::optional<IndexEntry> entry{};  ///< unset for a gap
    bool is_exempt = false;  ///< no checksum is expected, as for the rest of a gap in which some rounds were healed

    /// @param found  the result of crc_of_text()
    [[nodiscard]] bool matches(std::optional<std::uint32_t> found) const {
        return found && (is_exempt || found == crc);
    }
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
    /// Called for each part in order. Every byte of the file belongs to exactly one part. Empty rounds do not split
    /// a gap, and are visited before it.
    std::function<Result<void>(const TextPart&)> part;
    /// Called for each round whose entry is missing, damaged or out of order. Its text is later reported as a gap.
    std::function<Result<void>(Round)> bad_entry;
};

/// Iterates over an output file using its index, without reading any text.
/// Fails with `io_failed`, or with an error of `visitor`.
/// @param gaps  a checkpoint's gaps, in ascending order
Result<void> walk_index(IndexReader& index, const OutputFile& file, const TextEnd& end, std::span<const TextSum> gaps,
                        const IndexVisitor& visitor);

}  // namespace anel
