// The bytes of one slot of a segment: a fixed header, the session changes, the text, and how each is checked.
//
// The header holds the checksum and the hash of what follows it, so the chain of hashes can be walked by headers alone.
#pragma once

#include <optional>

#include "common/blob.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// The position after a round, in one segment. The next record begins at `file_offset` and continues these values.
struct Position {
    std::uint64_t slots = 0;        ///< records of this segment before here
    std::uint64_t file_offset = 0;  ///< bytes, in the segment file
    Round round;
    Sequence sequence;
    WallTime wall_us = 0;
    std::uint64_t output_end = 0;  ///< bytes, in output.txt
    std::uint64_t hash = 0;        ///< of the record before
    friend bool operator==(const Position&, const Position&) = default;
};

struct RecordHeader {
    std::uint32_t magic = 0;
    std::uint32_t header_crc = 0;  ///< CRC32C of the fields that follow
    std::uint64_t length = 0;      ///< bytes of the whole record, a multiple of 8
    std::uint64_t round = 0;
    std::uint64_t first = 0;
    std::uint64_t count = 0;
    std::int64_t wall_us = 0;
    std::uint64_t output_offset = 0;  ///< bytes, in output.txt
    std::uint64_t text_bytes = 0;
    std::uint64_t body_hash = 0;      ///< XXH3 of the text, seeded with XXH3 of the changes
    std::uint64_t previous_hash = 0;  ///< hash of the record before, or what the segment's header says
    std::uint32_t changes_bytes = 0;
    std::uint32_t changes_crc = 0;
    std::uint32_t text_crc = 0;
    std::uint32_t tag = 0;  ///< 0, except on the disk: see toggle_tag()
};

inline constexpr std::size_t record_header_bytes = sizeof(RecordHeader);
inline constexpr std::uint64_t record_bytes_max = std::uint64_t{1} << 31U;

/// A record read back; `text` points into the buffer it was decoded from.
struct Record {
    RecordHeader header;
    std::vector<SessionChange> changes;
    std::string_view text;
};

/// Appends the header and the changes of the record that follows `before` to `into`. The text and padding() zero bytes
/// come next.
RecordHeader encode_record(const RoundRecord& record, const Position& before, Bytes& into);
[[nodiscard]] std::size_t padding(const RecordHeader& header);

/// The position after a record that continues `before`.
[[nodiscard]] Position position_after(const RecordHeader& header, const Position& before);

/// What is wrong with a header that should continue `before`; none: nothing.
[[nodiscard]] std::optional<std::string> fault_of(const RecordHeader& header, const Position& before);

[[nodiscard]] RecordHeader decode_header(BytesView bytes);

/// Turns a header into its form in a segment with this `life` (SegmentHeader), and back. Bytes from another life of the
/// file come back with a tag that is not 0, and so with a wrong checksum. A life of 0 changes nothing.
[[nodiscard]] RecordHeader toggle_tag(RecordHeader header, std::uint64_t life);

/// Checks the text and the changes of a record whose header is valid. An error is a sentence about what is wrong.
[[nodiscard]] tl::expected<Record, std::string> decode_record(const RecordHeader& header, BytesView bytes);

}  // namespace anel
