#include "ring/transport/guard/gate.hpp"

#include <format>

#include "common/protocol/feed_protocol.hpp"
#include "ring/transport/frames.hpp"
#include "ring/transport/wire_form.hpp"

namespace anel {
namespace {

constexpr auto needs_key_text =
    "this ring has no keys, so it serves only its own machine, at 127.0.0.1 or ::1, and only users who may read its "
    "output.txt: add the user to that file's group, or create a key there with anel key new and give it to the client, "
    "or set ANEL_ALLOW_ANONYMOUS=on for the nodes";

/// A new stranger takes the place of the oldest one.
constexpr std::size_t strangers_max = 32;
constexpr int unread_refusals_max = 256;
constexpr int refusals_per_turn = 16;

Bytes needs_key_answer(SocketKind kind, BytesView request) {
    if (kind == SocketKind::feed_port && !is_plain_text(request))
        return encode(FeedAnswer{ReadError{ReadFault::needs_key, needs_key_text, {}}});
    return encode(wire_form(Refusal{RejectCode::needs_key, needs_key_text, RequestId::of_frame(request)}));
}

}  // namespace

Gate::Gate(Guard& guard, zmq::context_t& context, const Endpoint& at, SocketKind kind, std::size_t frame_bytes_max)
    : guard_{guard},
      kind_{kind},
      frame_bytes_max_{frame_bytes_max},
      socket_{open_socket(context, kind, frame_bytes_max)},
      acceptor_{at} {
    socket_.raw().set(zmq::sockopt::sndhwm, unread_refusals_max);
    const auto listen = [this] {
        to_refused_.emplace(socket_.raw());
        return acceptor_.port();
    };
    guarded_.emplace(guard, context, socket_, listen, strangers_max, &connections_, GuardedPort::Audience::strangers);
}

std::uint16_t Gate::open(Socket& served, FindStranger find_stranger) {
    to_served_.emplace(served.raw());
    acceptor_.start([this, find = std::move(find_stranger)](const Descriptor& connection) {
        const auto stranger = find(connection.get());
        if (!stranger) return to_served_->pass(connection);
        const auto hint =
            stranger->user ? std::format("user {} may not read output.txt", *stranger->user) : stranger->error;
        if (!hint.empty()) guard_.refusals().add_hint(peer_address(connection.get()), hint);
        to_refused_->pass(connection);
    });
    return acceptor_.port();
}

void Gate::refuse_strangers() {
    for (int left = refusals_per_turn; readable_ && left > 0; --left) {
        const auto received = receive_from_peer(socket_, frame_bytes_max_, Lookup::address);
        if (!received) break;
        if (is_probe(*received) || received->frames.empty()) continue;
        if (is_other_protocol(*received)) {
            guard_.refusals().add(&RefusalCounters::bad_handshakes, received->address, other_protocol_hint);
            continue;
        }
        guard_.refusals().add(&RefusalCounters::unknown_key, received->address, needs_key_text);
        const auto answer = Blob::of(needs_key_answer(kind_, received->frames.back().bytes()));
        static_cast<void>(send_to_peer(socket_, sender_of(*received), answer));
    }
    readable_ = false;
}

}  // namespace anel
