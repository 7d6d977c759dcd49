// Asks the other nodes for their metrics, for a status page. It uses sockets of its own on the caller's thread, so it
// does not disturb the node's loop, and no connection stays open while nobody looks at the page.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "common/instant.hpp"
#include "ring/core/node_register.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

/// @param key  of this node: the others answer only nodes
/// @return the document of each of these nodes; empty for one that did not answer within `timeout`.
[[nodiscard]] std::map<NodeId, std::string> ask_metrics(zmq::context_t& context, const KeyPair& key,
                                                        const Registrations& nodes, std::chrono::milliseconds timeout);

/// A timeout for ask_metrics(). A connection with its handshake takes six round trips, and a token timeout should be twenty.
[[nodiscard]] std::chrono::milliseconds metrics_timeout(std::chrono::milliseconds least, Duration token_timeout);

}  // namespace anel
