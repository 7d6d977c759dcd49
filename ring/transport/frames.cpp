#include "ring/transport/frames.hpp"

#include <zmq.h>

#include <span>

#include "common/protocol/text_options.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

/// libzmq's receive buffers have this size, and small messages point into them. We copy small messages, because keeping
/// a reference to one would keep its whole buffer allocated.
constexpr std::size_t receive_buffer_bytes = 8192;

/// A message may have millions of frames. Reading them in one call would stall the node for seconds.
constexpr int frames_per_call = 64;

void drop_owner(void*, void* hint) { delete static_cast<Blob*>(hint); }

/// Returns a connection property from the message's metadata.
const char* property_of(const zmq::message_t& message, const char* name, const char* if_absent = "") {
    const char* text = zmq_msg_gets(message.handle(), name);
    return text == nullptr ? if_absent : text;
}

/// Converts a message to a Blob. Small messages are copied, and large ones are moved.
Blob to_blob(zmq::message_t&& message) {
    const BytesView view{static_cast<const std::byte*>(message.data()), message.size()};
    if (message.size() < receive_buffer_bytes) return Blob::copy(view);
    // `view` stays valid after the move, because a large message stores its bytes on the heap.
    auto owner = std::make_shared<zmq::message_t>(std::move(message));
    return {std::move(owner), view};
}

/// Creates a message that shares a blob's bytes instead of copying them. libzmq's I/O thread releases the reference
/// after sending the message.
zmq::message_t sharing_message(const Blob& blob) {
    // libzmq takes a non-const pointer, but does not modify the data.
    void* data = const_cast<std::byte*>(blob.bytes().data());
    auto owner = std::make_unique<Blob>(blob);
    zmq::message_t message{data, blob.size(), drop_owner, owner.get()};
    static_cast<void>(owner.release());  // libzmq owns it from here on
    return message;
}

/// Counts the frames after the routing id, up to and including the first empty one. Returns 0 if they are no envelope.
std::size_t envelope_frames(const Frames& frames) {
    for (std::size_t index = 1, bytes = 0; index < frames.size() && index <= envelope_frames_max; ++index) {
        bytes += 1 + frames[index].size();
        if (frames[index].size() > routing_id_bytes_max || bytes > envelope_bytes_max) break;
        if (frames[index].empty()) return index;
    }
    return 0;
}

bool send_frame(Socket& socket, zmq::message_t message, bool has_more) {
    try {
        return socket.send(message, has_more ? zmq::send_flags::sndmore : zmq::send_flags::none);
    } catch (const zmq::error_t&) {
        return false;  // EHOSTUNREACH: the peer of a ROUTER is gone
    }
}

}  // namespace

zmq::message_t to_message(BytesView bytes) { return zmq::message_t{bytes.data(), bytes.size()}; }

std::optional<Received> receive_frames(Socket& socket, std::size_t frames_max, std::size_t bytes_max, Lookup lookup) {
    Received received;
    received.overlong = socket.in_message();
    std::size_t bytes = 0;
    bool more = true;
    for (int count = 1; more; ++count) {
        zmq::message_t message;
        if (!socket.receive(message)) return std::nullopt;
        more = message.more() && count < frames_per_call;
        // Read the metadata from the last frame, which always comes from the peer. On a ROUTER, the first frame is the
        // routing id. libzmq 4.3.4 omits that frame's metadata if the socket's events were just queried.
        if (!more) {
            // Read ZMQ_SRCFD as the string property "__fd", because the numeric accessor is deprecated.
            received.descriptor = parse_number<int>(property_of(message, "__fd")).value_or(-1);
            if (lookup != Lookup::nothing) received.address = property_of(message, "Peer-Address", unknown_address);
            // ZapHandler stores the peer's public key in the "User-Id" property.
            if (lookup == Lookup::address_and_key) received.key = property_of(message, "User-Id");
        }
        bytes += message.size();
        received.overlong = received.overlong || received.frames.size() == frames_max || bytes > bytes_max;
        if (!received.overlong) received.frames.push_back(to_blob(std::move(message)));
    }
    return received;
}

Connection sender_of(const Received& received) {
    Connection sender{std::string{received.frames.front().text()}, {}};
    for (const auto& frame : std::span{received.frames}.subspan(1, envelope_frames(received.frames))) {
        sender.envelope += static_cast<char>(frame.size());
        sender.envelope += frame.text();
    }
    return sender;
}

std::optional<ClientArrived> request_of(const Received& received) {
    const auto& frames = received.frames;
    const auto envelope = envelope_frames(frames);
    if (received.overlong || frames.size() < envelope + 2) return std::nullopt;
    ClientArrived arrived{sender_of(received), frames.back()};
    if (frames.size() == envelope + 2) return arrived;
    arrived.options = frames[envelope + 1];
    if (frames.size() > envelope + 3 || !starts_with_option(arrived.options.text()) ||
        !is_plain_text(arrived.frame.bytes()))
        return std::nullopt;
    return arrived;
}

bool send_frames(Socket& socket, const Frames& frames) {
    for (std::size_t index = 0; index < frames.size(); ++index) {
        const auto& frame = frames[index];
        auto message = frame.size() < receive_buffer_bytes ? to_message(frame.bytes()) : sharing_message(frame);
        if (!send_frame(socket, std::move(message), index + 1 < frames.size())) return false;
    }
    return true;
}

bool send_to_peer(Socket& router, const Connection& to, const Blob& frame) {
    if (!send_frame(router, to_message(as_bytes(to.routing_id)), true)) return false;
    for (std::string_view left{to.envelope}; !left.empty();) {
        const auto length = static_cast<unsigned char>(left.front());
        if (!send_frame(router, to_message(as_bytes(left.substr(1, length))), true)) return false;
        left.remove_prefix(1 + std::size_t{length});
    }
    return send_frame(router, sharing_message(frame), false);
}

}  // namespace anel
