#include "store/replication/log/log_entry.hpp"

#include <zstd.h>

#include <algorithm>
#include <format>

#include "common/files/io/bytes.hpp"
#include "common/files/io/env.hpp"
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

namespace {

/// Chosen to fit within NATS's default message size limit of 1 MiB.
constexpr std::size_t piece_bytes_max = 960 * 1024;
/// The first piece must contain the whole record header.
constexpr std::size_t piece_bytes_min = 1024;
static_assert(piece_bytes_min >= record_header_bytes);
/// An upper bound on the size of an entry's other fields.
constexpr std::size_t field_bytes_max = 256;
/// Smaller pieces are not worth compressing, because they already fit in one disk block.
constexpr std::size_t compress_from = 4096;

/// Compression pays off because replication copies each byte about ten times, counting network and disk writes. Returns
/// nullopt if compression would save too little space.
std::optional<Bytes> compress(BytesView piece) {
    if (piece.size() < compress_from) return std::nullopt;
    constexpr int fastest_compression_level = 1;
    Bytes bytes(piece.size() - piece.size() / 8);
    const auto length =
        ZSTD_compress(bytes.data(), bytes.size(), piece.data(), piece.size(), fastest_compression_level);
    if (ZSTD_isError(length) != 0) return std::nullopt;
    bytes.resize(length);
    return bytes;
}

Blob encode_after(LogEntry part, const LogLink& after) {
    part.after = after;
    part.nonce = env().random();
    return encode(part);
}

std::size_t piece_bytes_for(std::size_t entry_bytes_max) {
    return std::clamp(entry_bytes_max, piece_bytes_min + field_bytes_max, piece_bytes_max + field_bytes_max) -
           field_bytes_max;
}

std::unexpected<Error> damaged_round(Round round, std::string_view why) {
    return failure(ErrorCode::ledger_damaged,
                   std::format("round {} of the replicated log is corrupt: {}", round.value, why), corrupt_log_hint);
}

}  // namespace

RoundParts::RoundParts(LoggedRound& round, const Position& before, const LogEntry& part, std::size_t entry_bytes_max)
    : part_{part}, piece_bytes_{piece_bytes_for(entry_bytes_max)} {
    round.header = encode_record(round.record, before, record_);
    const auto text = as_bytes(round.record.text);
    record_.reserve(round.header.length);
    record_.append_range(text);
    record_.resize(round.header.length);
    part_.round = round.record.round;
    part_.writer = position_after(round.header, before).hash;
    part_.begins_file = round.begins_file;
    part_.parts = static_cast<std::uint32_t>((record_.size() + piece_bytes_ - 1) / piece_bytes_);
    entries_.resize(part_.parts);
}

bool RoundParts::fits(std::size_t entry_bytes_max) const {
    return std::min(piece_bytes_, record_.size()) <= piece_bytes_for(entry_bytes_max);
}

const Blob& RoundParts::entry(std::size_t number, const LogLink& after) {
    auto& entry = entries_.at(number);
    if (auto made = decode_log_entry(entry.bytes())) return entry = encode_after(*made, after);
    const auto from = number * piece_bytes_;
    const auto piece = BytesView{record_}.subspan(from, std::min(piece_bytes_, record_.size() - from));
    const auto smaller = compress(piece);
    auto part = part_;
    part.part = static_cast<std::uint32_t>(number);
    part.compressed = smaller.has_value();
    part.bytes = smaller ? BytesView{*smaller} : piece;
    return entry = encode_after(part, after);
}

Result<void> add_piece(const LogEntry& part, Bytes& record) {
    if (!part.compressed) {
        record.append_range(part.bytes);
        return {};
    }
    // Zstandard reports errors as very large sizes, which the size check rejects.
    const auto size = ZSTD_getFrameContentSize(part.bytes.data(), part.bytes.size());
    if (size == 0 || size > piece_bytes_max) return damaged_round(part.round, "a part has the wrong size");
    const auto before = record.size();
    record.resize(before + size);
    if (ZSTD_decompress(record.data() + before, size, part.bytes.data(), part.bytes.size()) == size) return {};
    return damaged_round(part.round, "a part cannot be decompressed");
}

Result<LoggedRound> decode_round(BytesView record, const Position& before, bool begins_file) {
    const Round round = before.round.next();
    if (record.size() < record_header_bytes) return damaged_round(round, "it is too short");
    const auto header = decode_header(record);
    if (const auto fault = fault_of(header, before)) return damaged_round(round, *fault);
    auto body = decode_record(header, record);
    if (!body) return damaged_round(round, body.error());
    return LoggedRound{header,
                       {.round = round,
                        .first = {header.first},
                        .count = header.count,
                        .wall_us = header.wall_us,
                        .text = std::string{body->text},
                        .changes = std::move(body->changes),
                        .keys = std::move(body->keys)},
                       begins_file};
}

}  // namespace anel
