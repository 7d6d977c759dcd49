#include "ring/ledger/record.hpp"

#include <array>
#include <cstddef>
#include <cstring>
#include <format>

#include "common/base/assert.hpp"
#include "common/files/io/bytes.hpp"
#include "common/hash/crc32c.hpp"
#include "common/hash/xxh3.hpp"
#include "common/protocol/limits.hpp"

namespace anel {
namespace {

constexpr std::size_t crc_begins = offsetof(RecordHeader, length);

static_assert(sizeof(StoredSession) == 8 * sizeof(std::uint64_t));
static_assert(std::has_unique_object_representations_v<StoredKey> && offsetof(StoredKey, hash) == 64);

// A record stores sessions and keys without their last field, the hash, because it equals the record's own hash.
template <class Entry>
void write_without_hash(ByteWriter& writer, const Entry& entry) {
    writer.append(bytes_of(entry).first(offsetof(Entry, hash)));
}
template <class Entry>
Entry read_without_hash(ByteReader& reader) {
    const auto recorded = reader.number<std::array<std::byte, offsetof(Entry, hash)>>();
    Entry entry;
    std::memcpy(static_cast<void*>(&entry), recorded.data(), recorded.size());
    return entry;
}

std::uint64_t body_hash(BytesView changes, std::string_view text) {
    return XXH3_64bits_withSeed(text.data(), text.size(), XXH3_64bits(changes.data(), changes.size()));
}
std::uint64_t hash_of(const RecordHeader& header) { return XXH3_64bits(&header, sizeof header); }
std::uint32_t crc_of(const RecordHeader& header) { return crc32c(bytes_of(header).subspan(crc_begins)); }

static_assert(sizeof(SequenceRun) == 2 * sizeof(std::uint64_t));

void encode_changes(const RoundRecord& record, Bytes& into) {
    ByteWriter writer{into};
    writer.number(static_cast<std::uint32_t>(record.changes.size()));
    for (const auto& change : record.changes) {
        ANEL_ASSERT(change.client_id.size() <= 255);
        writer.short_text(change.client_id);
        writer.number(static_cast<std::uint8_t>(change.session ? 1 : 0));
        if (change.session) write_without_hash(writer, to_stored(*change.session));
        writer.number(static_cast<std::uint32_t>(change.runs.size()));
        writer.append(std::as_bytes(std::span{change.runs}));
    }
    for (const auto& key : record.keys) write_without_hash(writer, key);
}

/// Returns a record without its header and text.
std::optional<Record> decode_changes(BytesView bytes) {
    ByteReader reader{bytes};
    Record record;
    const auto count = reader.number<std::uint32_t>();
    if (count > reader.left()) return std::nullopt;
    record.changes.reserve(count);
    for (std::uint32_t index = 0; index < count && reader.ok(); ++index) {
        SessionChange change;
        change.client_id = reader.short_text();
        const auto has_session = reader.number<std::uint8_t>();
        if (has_session > 1) return std::nullopt;
        if (has_session == 1) {
            const auto stored = read_without_hash<StoredSession>(reader);
            if (stored.signed_wall_us == INT64_MIN) return std::nullopt;  // negating a time never gives this value
            change.session = from_stored(stored);
        }
        const auto runs = reader.number<std::uint32_t>();
        if (runs > reader.left() / (2 * sizeof(std::uint64_t))) return std::nullopt;
        change.runs.resize(runs);
        for (auto& run : change.runs) run = reader.number<SequenceRun>();
        record.changes.push_back(std::move(change));
    }
    record.keys.reserve(reader.left() / (sizeof(StoredKey) - sizeof StoredKey::hash));
    while (reader.left() > 0) record.keys.push_back(read_without_hash<StoredKey>(reader));
    if (!reader.done()) return std::nullopt;
    return record;
}

}  // namespace

StoredSession to_stored(const SessionEntry& session) {
    const auto& [instance, session_epoch, last, sequence, round, wall_us, inherited, hash, is_ephemeral] = session;
    return {instance, session_epoch, last, sequence, round, is_ephemeral ? -wall_us : wall_us, inherited, hash};
}

SessionEntry from_stored(const StoredSession& stored) {
    const auto& [instance, session_epoch, last, sequence, round, signed_wall_us, inherited, hash] = stored;
    const auto wall_us = std::abs(std::max(signed_wall_us, -INT64_MAX));
    return {instance, session_epoch, last, sequence, round, wall_us, inherited, hash, signed_wall_us < 0};
}

std::size_t padding(const RecordHeader& header) {
    return header.length - record_header_bytes - header.changes_bytes - header.text_bytes;
}

RecordHeader encode_record(const RoundRecord& record, const Position& before, Bytes& into) {
    const std::size_t start = into.size();
    into.resize(start + record_header_bytes);
    encode_changes(record, into);
    const BytesView changes = BytesView{into}.subspan(start + record_header_bytes);
    RecordHeader header;
    header.magic = record_magic;
    header.length = (record_header_bytes + changes.size() + record.text.size() + 7) / 8 * 8;
    header.round = record.round.value;
    header.first = record.first.value;
    header.count = record.count;
    header.wall_us = record.wall_us;
    header.output_offset = before.output_end;
    header.text_bytes = record.text.size();
    header.body_hash = body_hash(changes, record.text);
    header.previous_hash = before.hash;
    header.changes_bytes = static_cast<std::uint32_t>(changes.size());
    header.changes_crc = crc32c(changes);
    header.text_crc = crc32c(as_bytes(record.text));
    header.header_crc = crc_of(header);
    std::memcpy(into.data() + start, &header, sizeof header);
    return header;
}

RecordHeader decode_header(BytesView bytes) {
    ANEL_ASSERT(bytes.size() >= record_header_bytes);
    RecordHeader header;
    std::memcpy(&header, bytes.data(), sizeof header);
    return header;
}

RecordHeader toggle_tag(RecordHeader header, std::uint64_t life) {
    if (life == 0) return header;
    header.tag ^= static_cast<std::uint32_t>(XXH3_64bits_withSeed(&header, offsetof(RecordHeader, tag), life));
    return header;
}

Position position_after(const RecordHeader& header, const Position& before) {
    return {.slots = before.slots + 1,
            .file_offset = before.file_offset + header.length,
            .round = {header.round},
            .sequence = {header.first + header.count - 1},
            .wall_us = header.wall_us,
            .output_end = header.output_offset + header.text_bytes,
            .hash = hash_of(header)};
}

Position position_before(const RecordHeader& header) {
    return {.round = {header.round - 1},
            .sequence = {header.first - 1},
            .output_end = header.output_offset,
            .hash = header.previous_hash};
}

std::optional<std::string> fault_of(const RecordHeader& header, const Position& before) {
    if (header.magic != record_magic) return "there is no record";
    if (header.header_crc != crc_of(header)) return "the checksum of its header is wrong";
    if (header.round != before.round.value + 1) {
        return std::format("it has round number {}, expected {}", header.round, before.round.value + 1);
    }
    if (header.previous_hash != before.hash) return "its hash does not link it to the previous record";
    if (header.first != before.sequence.value + 1) {
        return std::format("it begins with sequence {}, expected {}", header.first, before.sequence.value + 1);
    }
    if (header.output_offset != before.output_end) {
        return std::format("it has output offset {}, expected {}", header.output_offset, before.output_end);
    }
    if (header.length > record_bytes_max || header.text_bytes > header.length || header.length % 8 != 0 ||
        record_header_bytes + header.changes_bytes + header.text_bytes > header.length ||
        record_header_bytes + header.changes_bytes + header.text_bytes + 8 <= header.length) {
        return "its length fields are inconsistent";
    }
    return std::nullopt;
}

std::expected<Record, std::string> decode_record(const RecordHeader& header, BytesView bytes) {
    if (bytes.size() < record_header_bytes + header.changes_bytes + header.text_bytes) {
        return std::unexpected<std::string>{"the record is truncated"};
    }
    const auto changes = bytes.subspan(record_header_bytes, header.changes_bytes);
    const auto text = bytes.subspan(record_header_bytes + header.changes_bytes, header.text_bytes);
    if (crc32c(changes) != header.changes_crc || crc32c(text) != header.text_crc) {
        return std::unexpected<std::string>{"the checksum of its content is wrong"};
    }
    if (body_hash(changes, as_text(text)) != header.body_hash) {
        return std::unexpected<std::string>{"the hash of its content is wrong"};
    }
    auto decoded = decode_changes(changes);
    if (!decoded) return std::unexpected<std::string>{"its client session data is corrupt"};
    set_hash(*decoded, hash_of(header));
    decoded->header = header;
    decoded->text = as_text(text);
    return std::move(*decoded);
}

std::vector<StoredKey> decode_keys(const RecordHeader& header, BytesView bytes) {
    if (bytes.size() < record_header_bytes + header.changes_bytes) return {};
    const auto changes = bytes.subspan(record_header_bytes, header.changes_bytes);
    auto record = crc32c(changes) == header.changes_crc ? decode_changes(changes) : std::nullopt;
    if (!record) return {};
    set_hash(*record, hash_of(header));
    return std::move(record->keys);
}

}  // namespace anel
