#include "tests/simulation/judge/disk_format.hpp"

#include <xxhash.h>
#include <zstd.h>

#include <cstring>

#include "tests/simulation/world.hpp"

namespace anel::simulation {
namespace {

/// Computes CRC32C one bit at a time.
std::uint32_t bitwise_crc32c(std::string_view bytes) {
    std::uint32_t crc = ~0U;
    for (const char byte : bytes) {
        crc ^= static_cast<unsigned char>(byte);
        for (int bit = 0; bit < 8; ++bit) crc = crc >> 1U ^ ((crc & 1U) != 0 ? 0x82f63b78U : 0U);
    }
    return ~crc;
}

/// Leaves the idempotency keys in `bytes`.
std::vector<SessionChange> take_changes(std::string_view& bytes) {
    const auto take = [&](std::size_t size) {
        if (bytes.size() < size) throw Violation{"a record's session changes are truncated"};
        const auto part = bytes.substr(0, size);
        bytes.remove_prefix(size);
        return part;
    };
    const auto number = [&](std::size_t size = 8) { return number_at(take(size), 0, size); };
    std::vector<SessionChange> changes(number(4));
    for (auto& change : changes) {
        change.client_id = take(number(1));
        if (number(1) == 1) {
            change.session = SessionEntry{{number()}, {number()}, {number()},
                                          {number()}, {number()}, static_cast<WallTime>(number()),
                                          {number()}};
            change.session->is_ephemeral = change.session->wall_us < 0;
            change.session->wall_us = std::abs(change.session->wall_us);
        }
        change.runs.resize(number(4));
        for (auto& run : change.runs) run = {{number()}, number()};
    }
    return changes;
}

std::vector<StoredKey> read_keys(std::string_view bytes, std::uint64_t record_hash) {
    constexpr std::size_t key_size = 64;
    if (bytes.size() % key_size != 0) throw Violation{"a record's idempotency keys are truncated"};
    std::vector<StoredKey> keys;
    for (; !bytes.empty(); bytes.remove_prefix(key_size)) {
        const auto at = [&](std::size_t offset) { return number_at(bytes, offset); };
        const KeyDigest digest{at(0), at(8), at(16), static_cast<std::uint32_t>(at(24)),
                               static_cast<std::uint32_t>(at(28))};
        keys.push_back({digest, {at(32)}, at(40), {at(48)}, static_cast<WallTime>(at(56)), record_hash});
    }
    return keys;
}

}  // namespace

std::uint64_t number_at(std::string_view bytes, std::size_t offset, std::size_t size) {
    std::uint64_t number = 0;
    if (offset + size <= bytes.size()) std::memcpy(&number, bytes.data() + offset, size);
    return number;
}

std::uint64_t xxh3_of(std::string_view bytes) { return XXH3_64bits(bytes.data(), bytes.size()); }

std::string decompressed(std::string_view frames, std::size_t bytes) {
    std::string text(bytes + 1, '\0');
    const auto size = ZSTD_decompress(text.data(), text.size(), frames.data(), frames.size());
    text.resize(ZSTD_isError(size) != 0 ? 0 : size);
    return text;
}

std::optional<SegmentHead> read_segment_head(std::string_view segment) {
    if (segment.size() < SegmentHead::first_record || segment.substr(4096, 8) != "ANELSEG\n") return std::nullopt;
    const auto head = segment.substr(4096);
    return SegmentHead{.number = number_at(head, 24),
                       .previous_slots = number_at(head, 80),
                       .base_hash = number_at(head, 128),
                       .file = number_at(head, 136),
                       .file_base = number_at(head, 152),
                       .life = number_at(head, 208)};
}

std::optional<StoredRound> read_stored_round(std::string_view bytes, std::uint64_t life) {
    constexpr std::size_t head_size = 96;
    if (bytes.size() < head_size || !bytes.starts_with("ANLR")) return std::nullopt;
    const auto tag = life == 0 ? 0 : XXH3_64bits_withSeed(bytes.data(), head_size - 4, life) & UINT32_MAX;
    if (number_at(bytes, head_size - 4, 4) != tag) return std::nullopt;
    const auto head = std::string{bytes.substr(0, head_size - 4)} + std::string(4, '\0');
    if (number_at(bytes, 4, 4) != bitwise_crc32c(head.substr(8))) return std::nullopt;
    if (bytes.size() < number_at(bytes, 8)) return std::nullopt;
    auto changes = bytes.substr(head_size, number_at(bytes, 80, 4));
    const auto text = bytes.substr(head_size + changes.size(), number_at(bytes, 56));
    if (XXH3_64bits_withSeed(text.data(), text.size(), xxh3_of(changes)) != number_at(bytes, 64)) return std::nullopt;
    return StoredRound{.record = {.round = {number_at(bytes, 16)},
                                  .first = {number_at(bytes, 24)},
                                  .count = number_at(bytes, 32),
                                  .wall_us = static_cast<WallTime>(number_at(bytes, 40)),
                                  .text = std::string{text},
                                  .changes = take_changes(changes),
                                  .keys = read_keys(changes, xxh3_of(head))},
                       .offset = number_at(bytes, 48),
                       .hash = xxh3_of(head),
                       .previous_hash = number_at(bytes, 72),
                       .length = number_at(bytes, 8)};
}

}  // namespace anel::simulation
