// The messages between nodes, as bytes. These are pure functions. What comes in is read with limits and never
// trusted: one wrong byte makes the whole message invalid.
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

/// A message of the core, with the id and the incarnation of its sender, and the incarnation of the node that it is
/// for: another node may have that node's address by now.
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
/// One JSON document, for people only.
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
// libzmq 4.3 ends the process when a socket is closed while a message of several frames is half on its way (its issue
// 3442), and links are closed while large tokens are on their way.

/// Joins the chunks of each bid.
[[nodiscard]] Bytes encode_link(const LinkMessage& message);
/// The bids refer to the bytes of `frame` and are not copied.
[[nodiscard]] Result<LinkMessage> decode_link(const Blob& frame);

}  // namespace anel
