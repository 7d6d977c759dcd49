#include "ring/transport/wire/codec.hpp"

#include "common/base/try.hpp"
#include "ring/transport/wire/wire.hpp"

namespace anel {
namespace {

using wire::Reader;
using wire::Writer;

std::unexpected<Error> malformed(const char* text) { return failure(ErrorCode::malformed, text); }

/// Writes [version, kind, address..., fields...]. The address identifies the sender and recipient, and is present only
/// in the core's control messages.
template <class Message>
Bytes encode_message(const Message& message, const auto&... address) {
    Writer writer;
    writer.array(2 + sizeof...(address) + wire::field_count<Message>);
    writer.put(ring_protocol_version);
    writer.put(wire::shape_of<Message>.kind);
    (writer.put(address), ...);
    wire::fields(writer, message);
    return writer.take();
}

/// Decodes the message type that matches `kind`. Returns false if the variant has no such type.
template <class... Message>
bool get_any(Reader& reader, std::string_view kind, std::uint32_t field_count, std::variant<Message...>& out) {
    const auto get = [&](auto& message) {
        reader.get_fields(message, field_count);
        return true;
    };
    return ((kind == wire::shape_of<Message>.kind && get(out.template emplace<Message>())) || ...);
}

struct Head {
    std::uint32_t field_count = 0;
    std::string_view kind;
};
Result<Head> read_head(Reader& reader) {
    const auto elements = reader.array();
    if (!reader.ok() || elements < 2) return malformed("a ring message is an array [version, kind, ...]");
    std::uint64_t version = 0;
    reader.get(version);
    if (!reader.ok()) return malformed("the version must be an unsigned integer");
    if (version != ring_protocol_version) return failure(ErrorCode::unsupported, "unknown ring protocol version");
    const auto kind = reader.text();
    if (!reader.ok()) return malformed("the kind must be a string");
    return Head{elements - 2, kind};
}

}  // namespace

Bytes encode_control(const ControlFrame& frame) {
    const auto addressed = [](const ControlEnvelope& envelope) {
        return std::visit(
            [&](const auto& one) { return encode_message(one, envelope.from, envelope.incarnation, envelope.to); },
            envelope.message);
    };
    return std::visit(Overloaded{addressed, [](const auto& one) { return encode_message(one); }}, frame);
}

Result<ControlFrame> decode_control(BytesView frame) {
    if (frame.size() > limits::control_bytes_max)
        return failure(ErrorCode::too_large, "the control message is too large");
    Reader reader{frame};
    const auto head = ANEL_TRY(read_head(reader));
    std::variant<AskMetrics, Metrics> own;
    if (get_any(reader, head.kind, head.field_count, own)) {
        if (!reader.done()) return malformed("the fields of a metrics message are invalid");
        return std::visit([](auto& message) -> ControlFrame { return std::move(message); }, own);
    }
    ControlEnvelope envelope;
    reader.require(head.field_count >= 3);
    reader(envelope.from);
    reader(envelope.incarnation);
    reader(envelope.to);
    if (!reader.ok()) return malformed("the sender or the receiver is invalid");
    if (!get_any(reader, head.kind, head.field_count - 3, envelope.message)) {
        return failure(ErrorCode::unsupported, "unknown kind of control message");
    }
    if (!reader.done()) return malformed("the fields of a control message are invalid");
    return envelope;
}

Bytes encode_link(const LinkMessage& message) {
    return std::visit([](const auto& one) { return encode_message(one); }, message);
}

Result<LinkMessage> decode_link(const Blob& frame) {
    Reader reader{frame};
    const auto head = ANEL_TRY(read_head(reader));
    LinkMessage message;
    if (!get_any(reader, head.kind, head.field_count, message)) {
        return failure(ErrorCode::unsupported, "unknown kind of link message");
    }
    if (!reader.done()) return malformed("the fields of a link message are invalid");
    return message;
}

}  // namespace anel
