// Encodes and validates journal records. A record consists of a fixed header, the session changes, the idempotency
// keys and the text.
//
// The header contains the checksum and hash of the body, so the hash chain can be verified from the headers alone.
#pragma once

#include <optional>

#include "common/base/blob.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// The position in a segment after a round. The next record starts at `file_offset` and must be consistent with these
/// values.
struct Position {
    std::uint64_t slots = 0;        ///< the number of preceding records in this segment
    std::uint64_t file_offset = 0;  ///< a byte offset in the segment file
    Round round;
    Sequence sequence;
    WallTime wall_us = 0;
    std::uint64_t output_end = 0;  ///< a byte offset in the output
    std::uint64_t hash = 0;        ///< the hash of the preceding record
    friend bool operator==(const Position&, const Position&) = default;
};

struct RecordHeader {
    std::uint32_t magic = 0;
    std::uint32_t header_crc = 0;  ///< CRC32C of the fields that follow
    std::uint64_t length = 0;      ///< the size of the whole record in bytes, a multiple of 8
    std::uint64_t round = 0;
    std::uint64_t first = 0;
    std::uint64_t count = 0;
    std::int64_t wall_us = 0;
    std::uint64_t output_offset = 0;  ///< a byte offset in the output
    std::uint64_t text_bytes = 0;
    std::uint64_t body_hash = 0;      ///< XXH3 of the text, seeded with XXH3 of the changes
    std::uint64_t previous_hash = 0;  ///< the hash of the preceding record, or SegmentHeader::base_hash
    std::uint32_t changes_bytes = 0;  ///< the size of the session changes and the keys
    std::uint32_t changes_crc = 0;
    std::uint32_t text_crc = 0;
    std::uint32_t tag = 0;  ///< always 0 in memory; see toggle_tag()
};

inline constexpr std::uint32_t record_magic = 0x524c4e41;  // "ANLR"
inline constexpr std::size_t record_header_bytes = sizeof(RecordHeader);
inline constexpr std::uint64_t record_bytes_max = std::uint64_t{1} << 31U;

/// A session as records and checkpoints store it, byte for byte.
struct StoredSession {
    Instance instance;
    Round session_epoch;
    ClientSequence last;
    Sequence sequence;
    Round round;
    WallTime signed_wall_us = 0;  ///< negated if the session is ephemeral
    ClientSequence inherited;
    std::uint64_t hash = 0;
};
[[nodiscard]] StoredSession to_stored(const SessionEntry& session);
[[nodiscard]] SessionEntry from_stored(const StoredSession& stored);

/// A decoded record. `text` points into the source buffer.
struct Record {
    RecordHeader header;
    std::vector<SessionChange> changes;
    std::string_view text;
    std::vector<StoredKey> keys{};
};

/// Appends the record's header and session changes to `into`. The caller must follow them with the text and padding()
/// zero bytes.
RecordHeader encode_record(const RoundRecord& record, const Position& before, Bytes& into);
[[nodiscard]] std::size_t padding(const RecordHeader& header);

/// Returns the position after a record that starts at `before`.
[[nodiscard]] Position position_after(const RecordHeader& header, const Position& before);

/// Returns the position at which a record claims to start. Pass it to fault_of() to check a header on its own.
[[nodiscard]] Position position_before(const RecordHeader& header);

/// Validates the header of a record that starts at `before`. Returns a description of the problem, if any.
[[nodiscard]] std::optional<std::string> fault_of(const RecordHeader& header, const Position& before);

[[nodiscard]] RecordHeader decode_header(BytesView bytes);

/// XORs the header's tag with a hash seeded by `life` (see SegmentHeader::life). This is done once when writing and
/// again when reading, which restores the tag to 0. A stale header in a reused file was written with a different seed,
/// so its tag stays nonzero and its checksum fails. Does nothing if `life` is 0.
[[nodiscard]] RecordHeader toggle_tag(RecordHeader header, std::uint64_t life);

/// Verifies and decodes the body of a record whose header is valid. On failure, returns a description of the problem.
std::expected<Record, std::string> decode_record(const RecordHeader& header, BytesView bytes);
/// Returns a record's idempotency keys even if its text is damaged, or none if they are damaged themselves.
[[nodiscard]] std::vector<StoredKey> decode_keys(const RecordHeader& header, BytesView bytes);

}  // namespace anel
