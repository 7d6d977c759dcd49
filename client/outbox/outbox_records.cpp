#include "client/outbox/outbox_records.hpp"

#include <cstring>

#include "common/limits.hpp"

namespace anel::client {
namespace {

// A record: length (4 bytes), checksum (8), then a kind and its data. All numbers little endian.
constexpr std::size_t head_bytes = 12;

/// FNV-1a with 64 bits. It detects torn and damaged records. It does not protect against forgery, from which nobody
/// would gain.
std::uint64_t checksum_of(std::string_view bytes) {
    std::uint64_t hash = 0xcbf29ce484222325U;
    for (const char byte : bytes) hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3U;
    return hash;
}

template <class Integer>
void put(std::string& into, Integer value) {
    into.append(reinterpret_cast<const char*>(&value), sizeof value);
}

template <class Integer>
Integer get(std::string_view from) {
    Integer value{};
    std::memcpy(&value, from.data(), sizeof value);
    return value;
}

/// Whether a record may begin here. This is a cheap test that every record passes. Without it, a checksum would be
/// needed for each byte of a large file.
bool may_begin_record(std::string_view bytes) {
    if (bytes.size() <= head_bytes) return false;
    const auto payload = bytes.substr(head_bytes);
    switch (payload.front()) {
        case kind_message:
        case kind_place:
        case kind_identity: return get<std::uint32_t>(bytes) > sizeof(std::uint64_t);
        case kind_acked:
        case kind_pushed:
        case kind_birth: return get<std::uint32_t>(bytes) == 1 + sizeof(std::uint64_t);
        default: return false;
    }
}

}  // namespace

void put_record(std::string& into, char kind, std::uint64_t number, std::string_view text) {
    put(into, static_cast<std::uint32_t>(1 + sizeof number + text.size()));
    const auto checksum = into.size();
    put(into, std::uint64_t{0});
    into += kind;
    put(into, number);
    into += text;
    const auto sum = checksum_of(std::string_view{into}.substr(checksum + sizeof(std::uint64_t)));
    std::memcpy(into.data() + checksum, &sum, sizeof sum);
}

std::uint64_t number_of(std::string_view data) { return get<std::uint64_t>(data); }

std::optional<OutboxRecord> first_record(std::string_view bytes) {
    if (bytes.size() < head_bytes) return std::nullopt;
    const auto length = get<std::uint32_t>(bytes);
    if (length == 0 || length > bytes.size() - head_bytes) return std::nullopt;
    const auto payload = bytes.substr(head_bytes, length);
    if (get<std::uint64_t>(bytes.substr(4)) != checksum_of(payload)) return std::nullopt;
    return OutboxRecord{payload.front(), payload.substr(1), head_bytes + length};
}

bool has_later_record(std::string_view bytes) {
    for (std::size_t at = 1; at + head_bytes < bytes.size(); ++at) {
        const auto rest = bytes.substr(at);
        if (may_begin_record(rest) && first_record(rest)) return true;
    }
    return false;
}

bool is_torn_identity(std::string_view bytes) {
    constexpr auto most = bare_record_bytes + limits::client_id_bytes_max;
    if (bytes.size() < sizeof(std::uint32_t) || bytes.size() > most) return false;
    if (bytes.find_first_not_of('\0') == std::string_view::npos) return true;
    const auto whole = head_bytes + get<std::uint32_t>(bytes);
    return bytes.size() < whole && whole <= most && (bytes.size() <= head_bytes || bytes[head_bytes] == kind_identity);
}

}  // namespace anel::client
