// Pure functions that encode and decode the messages between nodes. Input is untrusted and size-limited, and any error
// invalidates the whole message.
#pragma once

#include <variant>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/protocol/limits.hpp"
#include "ring/core/messages.hpp"
#include "ring/core/version.hpp"

namespace anel {

// --- control port: one frame each ----------------------------------------------------------------

/// A control message, together with its sender and recipient. The recipient's incarnation lets a node ignore messages
/// that were meant for an earlier process at the same address.
struct ControlEnvelope {
    NodeId from;
    Incarnation incarnation;
    Incarnation to;
    Control message;
    friend bool operator==(const ControlEnvelope&, const ControlEnvelope&) = default;
};
/// A request for a node's metrics, sent by a node whose status page is being viewed.
struct AskMetrics {
    std::uint64_t nonce = 0;  ///< always 0, also in the response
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
/// Fails with `malformed`, `too_large`, or `unsupported` for an unknown version or kind.
Result<ControlFrame> decode_control(BytesView frame);

// --- links: one frame each -----------------------------------------------------------------------
//
// We avoid multipart messages because a link can be closed while a token is in flight, and libzmq 4.3 aborts if a
// socket is closed in the middle of a multipart message (libzmq issue 3442).

/// Encodes a link message as one frame, concatenating the chunks of each bid.
[[nodiscard]] Bytes encode_link(const LinkMessage& message);
/// Decodes a link message. Its bids point into `frame` instead of copying it.
/// Fails with `malformed`, or with `unsupported` for an unknown version or kind.
Result<LinkMessage> decode_link(const Blob& frame);

}  // namespace anel
