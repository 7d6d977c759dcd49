// An independent parser for segments and records, written from their specification (docs/internals/disk-format.md).
#pragma once

#include <optional>
#include <string_view>

#include "ring/core/ledger.hpp"

namespace anel::simulation {

/// A journal record and its location.
struct StoredRound {
    RoundRecord record;
    std::uint64_t offset = 0;  ///< the offset of its text in the output
    std::uint64_t hash = 0;
    std::uint64_t previous_hash = 0;
    std::size_t length = 0;      ///< the size of the record in bytes
    std::uint64_t file = 0;      ///< the number of its output file
    bool may_leave_gap = false;  ///< true for a segment's first round, whose text may follow padding
};

struct SegmentHead {
    static constexpr std::size_t first_record = 8192;
    std::uint64_t number = 0;
    std::uint64_t previous_slots = 0;
    std::uint64_t base_hash = 0;
    std::uint64_t file = 0;
    std::uint64_t file_base = 0;
    std::uint64_t life = 0;
};

/// The retention limits in `.anel/settings`. A value of 0 means no limit.
struct StoredLimits {
    std::uint64_t bytes = 0;
    std::uint64_t days = 0;
};

/// Reads a little-endian number. Returns 0 if it would extend past the end of `bytes`.
[[nodiscard]] std::uint64_t number_at(std::string_view bytes, std::size_t offset, std::size_t size = 8);
[[nodiscard]] std::uint64_t xxh3_of(std::string_view bytes);
/// Decompresses Zstandard frames, or returns an empty string if they are corrupt. @param bytes  the expected size
[[nodiscard]] std::string decompressed(std::string_view frames, std::size_t bytes);
/// Returns nullopt if these bytes are not a segment.
[[nodiscard]] std::optional<SegmentHead> read_segment_head(std::string_view segment);
/// Parses the record at the start of `bytes`. Returns nullopt if the record is incomplete, or is left over from an
/// earlier use of the segment's file.
[[nodiscard]] std::optional<StoredRound> read_stored_round(std::string_view bytes, std::uint64_t life);

}  // namespace anel::simulation
