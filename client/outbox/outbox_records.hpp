// The records of an outbox file. Each has its length and a checksum, so that a torn or damaged one is noticed.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace anel::client {

// The record of a message has no client sequence. The first message in the file has the one that follows the last
// `acked`, and so on.
/// Instance (8 bytes), client id. No message in the file was pushed under it yet.
inline constexpr char kind_identity = 'I';
inline constexpr char kind_acked = 'A';  ///< client sequence (8 bytes): the outcome of all messages up to here is known
/// Birth of the session (8 bytes): from here on messages have client sequences.
inline constexpr char kind_birth = 'W';
inline constexpr char kind_message = 'M';  ///< timestamp (8 bytes), payload
inline constexpr char kind_pushed = 'P';   ///< client sequence (8 bytes): messages up to here may have been pushed
/// Ledger sequence (8 bytes), ledger (8), hash (8): the cursor after the last message that was acked. The other ledgers
/// in earlier records of this kind are those that the client has left.
inline constexpr char kind_place = 'C';

/// The size of a record without its text: length, checksum, kind and number.
inline constexpr std::size_t bare_record_bytes = 4 + 8 + 1 + 8;

struct OutboxRecord {
    char kind = 0;
    std::string_view data;
    std::size_t bytes = 0;  ///< size of the whole record
};

/// Appends a record with a number, and text after it if there is any.
void put_record(std::string& into, char kind, std::uint64_t number, std::string_view text = {});

/// Reads the first 8 of these bytes as a number.
[[nodiscard]] std::uint64_t number_of(std::string_view data);

/// The record at the start of these bytes, or none if it is torn or damaged.
[[nodiscard]] std::optional<OutboxRecord> first_record(std::string_view bytes);
/// Whether another whole record begins after the first byte. If there is one after a bad record, the damage is more
/// than a torn end, because a record is written only when all earlier ones are in the file.
[[nodiscard]] bool has_later_record(std::string_view bytes);
/// Whether this is what a crash leaves of the first record of a file: its beginning, or zeros in its place.
[[nodiscard]] bool is_torn_identity(std::string_view bytes);

}  // namespace anel::client
