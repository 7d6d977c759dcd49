// Turns `aneld` into `later_aneld`, a simulated future release. It makes the changes that
// docs/internals/decisions/0056-formats-that-can-grow.md allows:
//
// - It appends fields to its replies to clients and readers.
// - It speaks the next version of the ring protocol, whose messages have one more field, if all live nodes do.
//   Otherwise it falls back to the current version.
//
// If LATER_DROPS_TODAY is set in its environment, it no longer speaks the current version.
#include <algorithm>
#include <atomic>
#include <cstdlib>

#include "common/base/assert.hpp"
#include "common/base/try.hpp"
#include "common/os/log.hpp"
#include "common/protocol/client_protocol.hpp"
#include "common/protocol/feed_protocol.hpp"
#include "ring/core/version.hpp"
#include "ring/transport/wire/codec.hpp"

namespace anel {

Bytes todays_encode(const ClientReply& reply);
Bytes todays_encode(const FeedAnswer& answer);
Bytes todays_encode_control(const ControlFrame& frame);
Bytes todays_encode_link(const LinkMessage& message);
Result<ControlFrame> todays_decode_control(BytesView frame);
Result<LinkMessage> todays_decode_link(const Blob& frame);
std::vector<std::string> todays_protocol_mismatches(const Registrations& living);

namespace {

constexpr std::uint64_t next_version = ring_protocol_version + 1;
constexpr std::string_view later_field = "\x81\xa5later\x92\xc3\xc0";  // {"later": [true, nil]}

bool speaks(const auto& node, std::uint64_t version) { return std::ranges::count(node.protocols, version) > 0; }

std::atomic<bool> all_speak_next = false;

/// The first byte of a short msgpack array has its length.
void add_to_length(Bytes& array, int more) {
    const auto head = std::to_integer<int>(array.front()) + more;
    ANEL_ASSERT(head >= 0x90 && head <= 0x9f);
    array.front() = static_cast<std::byte>(head);
}

Bytes appended(Bytes array, std::string_view field) {
    add_to_length(array, 1);
    array.insert(array.end(), as_bytes(field).begin(), as_bytes(field).end());
    return array;
}

Bytes for_ring(Bytes message) {
    if (!all_speak_next && speaks(this_build(), ring_protocol_version)) return message;
    message.at(1) = std::byte{next_version};
    return appended(std::move(message), later_field);
}

/// The message in today's version.
Result<Bytes> from_ring(BytesView frame) {
    Bytes message{frame.begin(), frame.end()};
    const auto version = std::to_integer<std::uint64_t>(message.at(1));
    if (!speaks(this_build(), version)) return failure(ErrorCode::unsupported, "unknown ring protocol version");
    static std::atomic<std::uint64_t> heard = 0;
    if (heard.exchange(version) != version) anel::log_info("heard ring protocol {}", version);
    if (version != next_version) return message;
    message.at(1) = std::byte{ring_protocol_version};
    add_to_length(message, -1);
    message.resize(message.size() - later_field.size());
    return message;
}

}  // namespace

const Build& this_build() {
    static const Build build{"4.99.0", "1a7e4",
                             std::getenv("LATER_DROPS_TODAY") != nullptr
                                 ? std::vector{next_version}
                                 : std::vector{ring_protocol_version, next_version}};
    return build;
}

/// The node calls this whenever the register has changed.
std::vector<std::string> protocol_mismatches(const Registrations& living) {
    all_speak_next = std::ranges::all_of(living, [](const auto& one) { return speaks(one.second, next_version); });
    return todays_protocol_mismatches(living);
}

Bytes encode_control(const ControlFrame& frame) { return for_ring(todays_encode_control(frame)); }
Bytes encode_link(const LinkMessage& message) { return for_ring(todays_encode_link(message)); }
Result<ControlFrame> decode_control(BytesView frame) { return todays_decode_control(ANEL_TRY(from_ring(frame))); }
Result<LinkMessage> decode_link(const Blob& frame) {
    return todays_decode_link(Blob::of(ANEL_TRY(from_ring(frame.bytes()))));
}

// A later field comes after those of the longest form, so a shorter form is filled up first.

Bytes encode(const ClientReply& reply) {
    auto answer = todays_encode(reply);
    if (is_plain_text(answer)) return answer;
    const auto* ack = std::get_if<Ack>(&reply);
    if (ack != nullptr && ack->holder.empty()) answer = appended(std::move(answer), "\xa0");
    return appended(std::move(answer), later_field);
}

Bytes encode(const FeedAnswer& answer) {
    auto longest = answer;
    if (auto* batch = std::get_if<ReadBatch>(&longest)) batch->begins_file = batch->begins_file.value_or(false);
    return appended(todays_encode(longest), later_field);
}

}  // namespace anel
