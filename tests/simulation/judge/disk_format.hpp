// Reads segments and records, from their description alone (docs/reference/DISK.md).
#pragma once

#include <optional>
#include <string_view>

#include "ring/core/ledger.hpp"

namespace anel::simulation {

/// A record, and where it was found.
struct StoredRound {
    RoundRecord record;
    std::uint64_t offset = 0;  ///< of its text in the output
    std::uint64_t hash = 0;
    std::uint64_t previous_hash = 0;
    std::size_t length = 0;      ///< of the record, bytes
    std::uint64_t file = 0;      ///< of the output
    bool may_leave_gap = false;  ///< it is the first of its segment, so blanks may stand before it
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

/// Those in `.anel/settings`; 0: none.
struct StoredLimits {
    std::uint64_t bytes = 0;
    std::uint64_t days = 0;
};

/// A little-endian number; 0 where the bytes end before.
[[nodiscard]] std::uint64_t number_at(std::string_view bytes, std::size_t offset, std::size_t size = 8);
[[nodiscard]] std::uint64_t xxh3_of(std::string_view bytes);
/// The text of frames of Zstandard; empty if they are damaged. @param bytes  that it should have at most
[[nodiscard]] std::string unpacked(std::string_view frames, std::size_t bytes);
/// None: these bytes are no segment.
[[nodiscard]] std::optional<SegmentHead> read_segment_head(std::string_view segment);
/// The record that the bytes begin with; none: it is not whole, or is of another life of its segment's file.
[[nodiscard]] std::optional<StoredRound> read_stored_round(std::string_view bytes, std::uint64_t life);

}  // namespace anel::simulation
