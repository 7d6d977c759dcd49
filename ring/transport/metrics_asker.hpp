// Fetches the other nodes' metrics for the status page. It uses temporary sockets on the caller's thread, so it does
// not affect the main loop or keep idle connections open.
#pragma once

#include <chrono>
#include <map>
#include <string>

#include "common/base/instant.hpp"
#include "ring/core/node_register.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

/// @param key  this node's key pair, since the cluster port accepts only nodes
/// @return each node's document, which is empty if the node did not respond within `timeout`
[[nodiscard]] std::map<NodeId, std::string> ask_metrics(zmq::context_t& context, const KeyPair& key,
                                                        const Registrations& nodes, std::chrono::milliseconds timeout);

/// Returns a timeout for ask_metrics(), derived from the token timeout. Half the token timeout is enough, because
/// connecting takes six network round trips and we assume that the token timeout allows for at least twenty.
[[nodiscard]] std::chrono::milliseconds metrics_timeout(std::chrono::milliseconds least, Duration token_timeout);

}  // namespace anel
