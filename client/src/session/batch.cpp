#include "client/src/session/batch.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "common/assert.hpp"
#include "common/limits.hpp"

namespace anel::client {
namespace {

/// Returns the position after the written value.
template <class Integer>
std::byte* put_big_endian(std::byte* at, std::uint8_t lead, Integer value) {
    const auto swapped = __builtin_bswap64(static_cast<std::uint64_t>(value)) >> (64 - 8 * sizeof value);
    *at = std::byte{lead};
    std::memcpy(at + 1, &swapped, sizeof value);
    return at + 1 + sizeof value;
}

void append_text(Bytes& bytes, std::string_view text) {
    const auto view = as_bytes(text);
    bytes.insert(bytes.end(), view.begin(), view.end());
}

// Type markers from the msgpack specification.
constexpr std::uint8_t lead_bin8 = 0xc4;
constexpr std::uint8_t lead_bin16 = 0xc5;
constexpr std::uint8_t lead_bin32 = 0xc6;
constexpr std::uint8_t lead_uint64 = 0xcf;
constexpr std::uint8_t lead_int64 = 0xd3;
constexpr std::uint8_t lead_array16 = 0xdc;

/// A push is encoded as [1, "push", client id, instance, first, messages]. These are the constant bytes that precede
/// the length of the client id.
constexpr std::string_view push_prefix = "\x96\x01\xa4push\xd9";
constexpr std::size_t number_field_bytes = 9;
/// The header fields that frame() fills in: instance, first client sequence and count.
using Numbers = std::array<std::byte, 2 * number_field_bytes + 3>;

}  // namespace

Batch::Batch(std::string_view client_id, std::size_t expected_bytes) : bytes_{std::make_shared<Bytes>()} {
    auto& bytes = *bytes_;
    bytes.reserve(expected_bytes + client_id.size() + 32);
    append_text(bytes, push_prefix);
    bytes.push_back(static_cast<std::byte>(client_id.size()));
    append_text(bytes, client_id);
    bytes.resize(bytes.size() + sizeof(Numbers));
    head_bytes_ = bytes.size();
}

void Batch::append(Timestamp timestamp, std::string_view payload) {
    ANEL_ASSERT(count_ < limits::batch_messages_max);
    std::array<std::byte, 1 + 2 * number_field_bytes> head{std::byte{0x92}};  // [timestamp, payload]
    auto* end = put_big_endian(&head[1], lead_int64, timestamp);
    if (payload.size() <= 0xff) end = put_big_endian(end, lead_bin8, static_cast<std::uint8_t>(payload.size()));
    else if (payload.size() <= 0xffff)
        end = put_big_endian(end, lead_bin16, static_cast<std::uint16_t>(payload.size()));
    else end = put_big_endian(end, lead_bin32, static_cast<std::uint32_t>(payload.size()));
    bytes_->insert(bytes_->end(), head.data(), end);
    append_text(*bytes_, payload);
    ++count_;
}

std::size_t Batch::largest_payload() const {
    std::size_t largest = 0;
    for_each([&](Timestamp, std::string_view payload) { largest = std::max(largest, payload.size()); });
    return largest;
}

Blob Batch::frame(Instance instance, ClientSequence first) {
    Numbers fields;
    auto* end = put_big_endian(fields.data(), lead_uint64, instance.value);
    end = put_big_endian(end, lead_uint64, first.value);
    put_big_endian(end, lead_array16, static_cast<std::uint16_t>(count_));
    const auto at = static_cast<std::ptrdiff_t>(head_bytes_ - fields.size());
    if (!std::equal(fields.begin(), fields.end(), bytes_->begin() + at)) {
        // Copy on write, because libzmq may still be sending the previous frame.
        if (given_out_) bytes_ = std::make_shared<Bytes>(*bytes_);
        std::copy(fields.begin(), fields.end(), bytes_->begin() + at);
    }
    given_out_ = true;
    return Blob{bytes_, BytesView{*bytes_}};
}

Batch Batch::split_after(std::uint32_t count) {
    ANEL_ASSERT(count > 0);
    ANEL_ASSERT(count < count_);
    const auto client_id = as_text(*bytes_).substr(0, head_bytes_ - sizeof(Numbers)).substr(push_prefix.size() + 1);
    Batch head{client_id};
    Batch tail{client_id};
    for_each([&](Timestamp timestamp, std::string_view payload) {
        (head.count() < count ? head : tail).append(timestamp, payload);
    });
    *this = std::move(head);
    return tail;
}

}  // namespace anel::client
