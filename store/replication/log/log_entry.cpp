#include "store/replication/log/log_entry.hpp"

#include <algorithm>

#include "common/files/io/bytes.hpp"
#include "common/hash/crc32c.hpp"
#include "common/hash/xxh3.hpp"

namespace anel {
namespace {

constexpr std::size_t head_bytes = 2 + 8 * sizeof(std::uint64_t) + 1 + 3 * sizeof(std::uint32_t);

}  // namespace

Blob encode(const LogEntry& entry) {
    Bytes bytes;
    bytes.reserve(head_bytes + entry.bytes.size());
    ByteWriter writer{bytes};
    writer.number(entry_format);
    writer.number(static_cast<std::uint8_t>(entry.kind));
    for (const auto value : {entry.epoch.value, entry.granted, entry.writer, entry.round.value, entry.hash}) {
        writer.number(value);
    }
    writer.number(entry.after.position);
    writer.number(entry.after.hash);
    writer.number(
        static_cast<std::uint8_t>((entry.begins_file ? 1 : 0) + (entry.exact ? 2 : 0) + (entry.compressed ? 4 : 0)));
    writer.number(entry.part);
    writer.number(entry.parts);
    writer.number(entry.nonce);
    // The record has its own checksums, so this checksum covers only the preceding fields.
    writer.number(crc32c(bytes));
    bytes.append_range(entry.bytes);
    return Blob::of(std::move(bytes));
}

LogLink link_to(std::uint64_t position, const Blob& entry) {
    return {position, XXH3_64bits(entry.bytes().data(), std::min(head_bytes, entry.bytes().size()))};
}

std::optional<LogEntry> decode_log_entry(BytesView bytes) {
    ByteReader reader{bytes};
    if (reader.number<std::uint8_t>() != entry_format) return std::nullopt;
    LogEntry entry;
    entry.kind = static_cast<LogEntry::Kind>(reader.number<std::uint8_t>());
    entry.epoch.value = reader.number<std::uint64_t>();
    entry.granted = reader.number<std::uint64_t>();
    entry.writer = reader.number<std::uint64_t>();
    entry.round.value = reader.number<std::uint64_t>();
    entry.hash = reader.number<std::uint64_t>();
    entry.after.position = reader.number<std::uint64_t>();
    entry.after.hash = reader.number<std::uint64_t>();
    const auto flags = reader.number<std::uint8_t>();
    entry.begins_file = (flags & 1U) != 0;
    entry.exact = (flags & 2U) != 0;
    entry.compressed = (flags & 4U) != 0;
    entry.part = reader.number<std::uint32_t>();
    entry.parts = reader.number<std::uint32_t>();
    entry.nonce = reader.number<std::uint64_t>();
    const auto sum = reader.number<std::uint32_t>();
    if (!reader.ok() || sum != crc32c(bytes.first(head_bytes - sizeof sum))) return std::nullopt;
    if (entry.kind < LogEntry::Kind::grant || entry.kind > LogEntry::Kind::barrier) return std::nullopt;
    entry.bytes = bytes.subspan(head_bytes);
    return entry;
}

}  // namespace anel
