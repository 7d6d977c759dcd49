// Converts between ZeroMQ messages and Blobs. Large ones are passed on without a copy. For small ones a copy is
// cheaper.
#pragma once

#include <zmq.hpp>

#include "common/blob.hpp"
#include "ring/core/io.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

/// A message with a copy of these bytes.
[[nodiscard]] zmq::message_t to_message(BytesView bytes);

using Frames = std::vector<Blob>;

/// What is looked up about the sender of a message, beside its descriptor. Only an encrypted port knows its key.
enum class Lookup { nothing, address, address_and_key };

/// One received message, of one or more frames.
struct Received {
    Frames frames;
    bool overlong = false;  ///< it had more frames or bytes than are allowed, and was dropped
    int descriptor = -1;    ///< of the TCP connection that it came over; -1: not known
    std::string address;    ///< if looked up: the numeric host that it came from, also if the connection has ended
    std::string key;        ///< if looked up: that of the client that sent it
};
/// Receives without waiting. A message of very many frames comes in pieces, one for each call, and each is `overlong`;
/// Socket::in_message() says whether more follow. @return none if no message waits.
[[nodiscard]] std::optional<Received> receive_frames(Socket& socket, std::size_t frames_max, std::size_t bytes_max,
                                                     Lookup lookup = Lookup::nothing);

/// The longest routing id of a ROUTER's peer.
inline constexpr std::size_t routing_id_bytes_max = 255;
/// Limits of an envelope: its frames, and its bytes with one more for the length of each frame. docs/PROTOCOL.md names
/// both.
inline constexpr std::size_t envelope_frames_max = 9;
inline constexpr std::size_t envelope_bytes_max = 512;
/// The next message of a ROUTER's peer; none: no message waits.
[[nodiscard]] inline std::optional<Received> receive_from_peer(Socket& router, std::size_t frame_bytes_max,
                                                               Lookup lookup = Lookup::nothing) {
    return receive_frames(router, 1 + envelope_frames_max + 1,
                          routing_id_bytes_max + envelope_bytes_max + frame_bytes_max, lookup);
}
/// Whether this is the empty message that a peer with ZMQ_PROBE_ROUTER sends as soon as it is connected. It asks for
/// nothing.
[[nodiscard]] inline bool is_probe(const Received& received) {
    return received.frames.size() == 2 && received.frames.back().empty();
}
/// Whether the sender has set its own routing id. The routing ids that libzmq gives are a zero byte and a number of
/// four bytes.
[[nodiscard]] inline bool has_chosen_routing_id(const Received& received) {
    if (received.frames.empty()) return false;
    const auto id = received.frames.front().text();
    return id.size() != 5 || id.front() != 0;
}
/// The sender and its request. The request is the frame after the routing id, or the frame after an envelope, which
/// ends with an empty frame. None: the message has another shape.
[[nodiscard]] std::optional<ClientArrived> request_of(Received&& received);

/// Sends without waiting. @return false: the send queue is full, or a ROUTER's peer is gone.
[[nodiscard]] bool send_frames(Socket& socket, const Frames& frames);
/// Sends one frame to a peer of a ROUTER, after the peer's envelope.
[[nodiscard]] bool send_to_peer(Socket& router, const Connection& to, Blob frame);

}  // namespace anel
