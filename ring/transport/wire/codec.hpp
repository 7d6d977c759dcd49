// Pure functions that encode and decode the messages between nodes. Input is untrusted and size-limited, and any error
// invalidates the whole message.
#pragma once

#include <variant>
#include <vector>

#include "common/blob.hpp"
#include "common/limits.hpp"
#include "common/result.hpp"
#include "ring/core/messages.hpp"
#include "ring/core/version.hpp"

namespace anel {

// --- control port: one frame each ----------------------------------------------------------------

/// A core message with its sender's id and incarnation. It also carries the recipient's incarnation, because another
/// node may have taken over that address.
struct ControlEnvelope {
    NodeId from;
    Incarnation incarnation;
    Incarnation to;
    Control message;
    friend bool operator==(const ControlEnvelope&, const ControlEnvelope&) = default;
};
/// A request for a node's metrics, sent by a node whose status page is being viewed.
struct AskMetrics {
    std::uint64_t nonce = 0;
    friend bool operator==(const AskMetrics&, const AskMetrics&) = default;
};
/// A JSON document, used only for display.
struct Metrics {
    std::uint64_t nonce = 0;
    NodeId id;
    Blob json;
    friend bool operator==(const Metrics&, const Metrics&) = default;
};
using ControlFrame = std::variant<ControlEnvelope, AskMetrics, Metrics>;

[[nodiscard]] Bytes encode_control(const ControlFrame& frame);
[[nodiscard]] Result<ControlFrame> decode_control(BytesView frame);

// --- links: one frame each -----------------------------------------------------------------------
//
// libzmq 4.3 aborts if a socket is closed in the middle of a multipart message (its issue 3442), and links are closed
// while large tokens are in flight.

/// Encodes a link message as one frame, concatenating the chunks of each bid.
[[nodiscard]] Bytes encode_link(const LinkMessage& message);
/// Decodes a link message. Its bids point into `frame` instead of copying it.
[[nodiscard]] Result<LinkMessage> decode_link(const Blob& frame);

}  // namespace anel
